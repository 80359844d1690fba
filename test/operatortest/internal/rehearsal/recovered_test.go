// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// testModuleDir is the root of the module that contains this file. With it as the project's
// directory, this file counts as the project's own code.
const testModuleDir = "../../.."

// panicInLibrary is a webhook's handler that makes a library panic.
func panicInLibrary(context.Context, admission.Request) admission.Response {
	resource.MustParse("much")
	return admission.Allowed("")
}

// Panics at one place outside a reconciler give one warning, which names that place in the project.
// They are no failure, even with FailOnPanic, because an operator with such a panic may work.
func TestOtherPanicIsAWarning(t *testing.T) {
	tests := []struct {
		logFormat string
		newLogger func(io.Writer) logr.Logger
	}{
		{logFormat: "json", newLogger: jsonLogger},
		{logFormat: "console", newLogger: consoleLogger},
		{logFormat: "slog", newLogger: slogLogger},
	}
	for _, test := range tests {
		t.Run(test.logFormat, func(t *testing.T) {
			// Let a real webhook panic twice, and keep what it logs.
			var log bytes.Buffer
			webhook := admission.Webhook{
				Handler: admission.HandlerFunc(panicInLibrary),
				LogConstructor: func(logr.Logger, *admission.Request) logr.Logger {
					return test.newLogger(&log)
				},
			}
			webhook.Handle(t.Context(), admission.Request{})
			webhook.Handle(t.Context(), admission.Request{})

			// Pass that log to a rehearsal, as if its operator had written it.
			rehearsal := &Rehearsal{options: Options{Dir: testModuleDir, FailOnPanic: true}}
			rehearsal.healthy, rehearsal.fail = context.WithCancelCause(t.Context())
			for line := range bytes.Lines(log.Bytes()) {
				rehearsal.notePanic(line)
			}

			warnings := rehearsal.PanicWarnings()
			expect.Equal(t, "number of warnings", strings.Count(warnings, "\n"), 1)
			expect.Contains(t, "place in the warning", warnings, "operatortest/internal/rehearsal/recovered_test.go:")
			expect.Contains(t, "value in the warning", warnings, "cannot parse 'much'")
			expect.ErrorIs(t, "failure of the rehearsal", context.Cause(rehearsal.healthy), nil)
		})
	}
}
