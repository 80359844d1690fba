// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"testing"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A program can start a source with a context that has no logger. A panic must still leave a line.
func TestPanicWithoutALoggerGoesToTheLogOfTheProcess(t *testing.T) {
	original := log.Log
	t.Cleanup(func() { log.Log = original })
	var logged string
	log.Log = funcr.New(func(_, line string) { logged += line }, funcr.Options{})

	recordPanicOf(FromContext(t.Context()), parseMemory)

	expect.Contains(t, "log", logged, "parseMemory")
}
