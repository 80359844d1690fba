// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

func brokenReconcile(context.Context, reconcile.Request) (reconcile.Result, error) {
	panic(`a "quoted" value`)
}

// panicLogLine returns the first line that a controller logs when its reconciler panics.
func panicLogLine(t *testing.T, newLogger func(io.Writer) logr.Logger) []byte {
	c, err := controller.NewUnmanaged("broken", controller.Options{
		Reconciler:         reconcile.Func(brokenReconcile),
		SkipNameValidation: new(true),
	})
	harness.Must(t, err)

	var log bytes.Buffer
	ctx := logr.NewContext(t.Context(), newLogger(&log))
	_, _ = c.Reconcile(ctx, reconcile.Request{}) // Only the log has the stack trace.
	line, _, _ := bytes.Cut(log.Bytes(), []byte("\n"))
	return line
}

func jsonLogger(out io.Writer) logr.Logger    { return zap.New(zap.WriteTo(out)) }
func consoleLogger(out io.Writer) logr.Logger { return zap.New(zap.WriteTo(out), zap.UseDevMode(true)) }
func slogLogger(out io.Writer) logr.Logger {
	return logr.FromSlogHandler(slog.NewTextHandler(out, nil))
}

// panicIn turns a log line back into a stack trace that starts at the function that panicked.
func TestPanicIsReadableInEveryFormat(t *testing.T) {
	const valueLine, firstFileLine = 1, 4
	loggers := map[string]func(io.Writer) logr.Logger{
		"json": jsonLogger, "console": consoleLogger, "slog": slogLogger,
	}
	for format, newLogger := range loggers {
		t.Run(format, func(t *testing.T) {
			err := panicIn(panicLogLine(t, newLogger))

			lines := strings.Split(fmt.Sprint(err), "\n")
			if len(lines) <= firstFileLine {
				t.Fatalf("got %v, want a stack trace", err)
			}
			expect.Equal(t, "panic value", lines[valueLine], `panic: a "quoted" value`)
			expect.Contains(t, "first frame", lines[firstFileLine], "/panic_test.go:")
		})
	}
}

// With FailOnPanic, a reconciler's panic fails every Wait at once. Without it, the panic is only
// mentioned if a Wait times out.
func TestPanicEndsAWaitOnlyOnRequest(t *testing.T) {
	line := panicLogLine(t, jsonLogger)
	ready := func(context.Context) error { return nil }
	neverReady := func(context.Context) error { return errors.New("not ready") }

	for _, failOnPanic := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			name := fmt.Sprintf("FailOnPanic=%t", failOnPanic)
			rehearsal := &Rehearsal{options: Options{FailOnPanic: failOnPanic}}
			rehearsal.healthy, rehearsal.fail = context.WithCancelCause(t.Context())
			rehearsal.notePanic(line)

			err := rehearsal.Wait(t.Context(), ready)
			expect.Equal(t, name+": Wait fails although the check passes", err != nil, failOnPanic)

			message := fmt.Sprint(rehearsal.Wait(t.Context(), neverReady))
			expect.Contains(t, name+": error", message, "brokenReconcile")
			expect.Equal(t, name+": Wait timed out", strings.Contains(message, "after 2m"), !failOnPanic)
		})
	}
}
