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

// A panic outside a reconciler gives one warning with its place in the project, even if a library
// has raised it. It is no failure, because a project with such a panic may work.
func TestOtherPanicIsAWarning(t *testing.T) {
	loggers := map[string]func(io.Writer) logr.Logger{"json": jsonLogger, "console": consoleLogger, "slog": slogLogger}
	for format, newLogger := range loggers {
		t.Run(format, func(t *testing.T) {
			var log bytes.Buffer
			hook := admission.Webhook{
				LogConstructor: func(logr.Logger, *admission.Request) logr.Logger { return newLogger(&log) },
				Handler: admission.HandlerFunc(func(context.Context, admission.Request) admission.Response {
					resource.MustParse("much")
					return admission.Allowed("")
				}),
			}
			rehearsal := &Rehearsal{options: Options{Dir: "../../..", FailOnPanic: true}}
			rehearsal.healthy, rehearsal.fail = context.WithCancelCause(t.Context())

			hook.Handle(t.Context(), admission.Request{})
			hook.Handle(t.Context(), admission.Request{})
			for line := range bytes.Lines(log.Bytes()) {
				rehearsal.notePanic(line)
			}

			warnings := rehearsal.PanicWarnings()
			expect.Equal(t, "number of warnings", strings.Count(warnings, "\n"), 1)
			expect.Contains(t, "place", warnings, "operatortest/internal/rehearsal/panicplace_test.go:")
			expect.Contains(t, "value", warnings, "cannot parse 'much'")
			expect.ErrorIs(t, "failure", context.Cause(rehearsal.healthy), nil)
		})
	}
}
