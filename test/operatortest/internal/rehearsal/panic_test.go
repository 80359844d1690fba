// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/testcontract"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// With FailOnPanic, a reconciler's panic fails every Wait at once. Without it, the panic is only
// mentioned if a Wait times out.
func TestPanicEndsAWaitOnlyOnRequest(t *testing.T) {
	const line = testcontract.ReconcilerPanic + ` err="panic: a [recovered]" stack="main.brokenReconcile()"`
	ready := func(context.Context) error { return nil }
	neverReady := func(context.Context) error { return errors.New("not ready") }

	for _, failOnPanic := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			name := fmt.Sprintf("FailOnPanic=%t", failOnPanic)
			rehearsal := notStarted(t, Options{FailOnPanic: failOnPanic})
			_, writeErr := fmt.Fprintln(rehearsal.log.NewProcess(), line)
			harness.Must(t, writeErr)

			err := rehearsal.Wait(t.Context(), ready)
			expect.Equal(t, name+": Wait fails although the check passes", err != nil, failOnPanic)

			message := fmt.Sprint(rehearsal.Wait(t.Context(), neverReady))
			expect.Contains(t, name+": error", message, "brokenReconcile")
			expect.Equal(t, name+": Wait timed out", strings.Contains(message, "after 2m"), !failOnPanic)
		})
	}
}

// With FailOnPanic, a panic that only the metrics show ends a wait too.
func TestUnloggedPanicEndsAWait(t *testing.T) {
	t.Parallel()
	operator := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintln(w, `controller_runtime_reconcile_panics_total{controller="a"} 1`)
	}))
	defer operator.Close()
	_, port, err := net.SplitHostPort(operator.Listener.Addr().String())
	harness.Must(t, err)
	rehearsal := notStarted(t, Options{FailOnPanic: true})
	rehearsal.ports.metrics = port
	rehearsal.output.Store(rehearsal.log.NewProcess())
	rehearsal.superviseOperator()
	defer func() { harness.Must(t, rehearsal.StopOperator()) }()

	err = rehearsal.WaitInTest(t.Context(), harness.Timeout, func() error { return errors.New("not ready") })

	wantErrorWith(t, err, "a reconciler has panicked")
	expect.Equal(t, "the wait has timed out", errors.As(err, new(*TimeoutError)), false)
}
