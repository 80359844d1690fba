// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"fmt"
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
