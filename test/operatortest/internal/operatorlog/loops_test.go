// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/testcontract"
)

// A loop is found in each log format, although the text of its reason looks as if it had keys.
func TestLoops(t *testing.T) {
	want := Loop{Object: "default/a", Reason: `it writes status.phase: object="b"`, Remedy: "write it once"}
	for format, newLogger := range loggers {
		output := newLog(t, Options{}).NewProcess()

		newLogger(output).Info(testcontract.ReconcileLoop, "object", want.Object, "reason", want.Reason, "remedy", want.Remedy)
		newLogger(output).Info("Another message", "object", "default/b")

		expect.Equal(t, format, output.Loops(), []Loop{want})
	}
}
