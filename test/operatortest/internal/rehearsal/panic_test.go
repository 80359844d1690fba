// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

func brokenReconcile(context.Context, reconcile.Request) (reconcile.Result, error) {
	panic(`a "quoted" value`)
}

// logOfPanic returns what a controller logs when its reconciler panics.
func logOfPanic(t *testing.T, newLogger func(*bytes.Buffer) logr.Logger) []byte {
	c, err := controller.NewUnmanaged("broken", controller.Options{Reconciler: reconcile.Func(brokenReconcile), SkipNameValidation: new(true)})
	must(t, err)
	var log bytes.Buffer
	_, _ = c.Reconcile(logr.NewContext(t.Context(), newLogger(&log)), reconcile.Request{}) // the error has no stack
	return log.Bytes()
}

func jsonLogger(out *bytes.Buffer) logr.Logger { return zap.New(zap.WriteTo(out)) }

func TestPanicIsReadableInEveryFormat(t *testing.T) {
	for name, newLogger := range map[string]func(*bytes.Buffer) logr.Logger{
		"json":    jsonLogger,
		"console": func(out *bytes.Buffer) logr.Logger { return zap.New(zap.WriteTo(out), zap.UseDevMode(true)) },
		"slog":    func(out *bytes.Buffer) logr.Logger { return logr.FromSlogHandler(slog.NewTextHandler(out, nil)) },
	} {
		line, _, _ := bytes.Cut(logOfPanic(t, newLogger), []byte("\n"))
		got := strings.Split(fmt.Sprint(panicIn(line)), "\n")
		if len(got) < 5 || got[1] != `panic: a "quoted" value` || !strings.Contains(got[4], "/panic_test.go:") {
			t.Errorf("%s: got\n%s", name, strings.Join(got, "\n"))
		}
	}
}

func TestPanicEndsAWaitOnlyOnRequest(t *testing.T) {
	line, _, _ := bytes.Cut(logOfPanic(t, jsonLogger), []byte("\n"))
	for _, failOnPanic := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := &Rehearsal{options: Options{FailOnPanic: failOnPanic}}
			r.healthy, r.fail = context.WithCancelCause(t.Context())
			r.notePanic(line)
			err := r.Wait(t.Context(), func(context.Context) error { return nil })
			if (err != nil) != failOnPanic {
				t.Errorf("FailOnPanic is %v, and a wait that succeeds returns %v", failOnPanic, err)
			}
			text := fmt.Sprint(r.Wait(t.Context(), func(context.Context) error { return errors.New("not ready") }))
			if !strings.Contains(text, "brokenReconcile") || strings.Contains(text, "after 2m") == failOnPanic {
				t.Errorf("FailOnPanic is %v, and a wait in vain returns %s", failOnPanic, text)
			}
		})
	}
}
