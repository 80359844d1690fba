// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

func brokenReconcile(context.Context, reconcile.Request) (reconcile.Result, error) {
	panic(`a "quoted" value`)
}

// panicInReconciler lets a real controller recover from a panic.
func panicInReconciler(t *testing.T, logger logr.Logger) {
	c, err := controller.NewUnmanaged("broken", controller.Options{
		Reconciler:         reconcile.Func(brokenReconcile),
		SkipNameValidation: new(true),
	})
	harness.Must(t, err)

	_, _ = c.Reconcile(logr.NewContext(t.Context(), logger), reconcile.Request{}) // Only the log has the stack trace.
}

// A logged panic is turned back into a stack trace that starts at the function that panicked.
func TestPanicIsReadableInEveryFormat(t *testing.T) {
	const valueLine, firstFileLine = 1, 4
	for format, newLogger := range loggers {
		t.Run(format, func(t *testing.T) {
			log := newLog(t, Options{})

			panicInReconciler(t, newLogger(log.NewProcess()))

			err := log.FirstPanic()
			lines := strings.Split(fmt.Sprint(err), "\n")
			if len(lines) <= firstFileLine {
				t.Fatalf("got %v, want a stack trace", err)
			}
			expect.Equal(t, "panic value", lines[valueLine], `panic: a "quoted" value`)
			expect.Contains(t, "first frame", lines[firstFileLine], "/panic_test.go:")
		})
	}
}
