// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The deprecated Result.Requeue backs off like a failure, but the object counts as waiting instead
// of failing. Together with an error it is ignored, and the log says so.
func TestWhatFollowsFromRequeue(t *testing.T) {
	cases := map[string]struct {
		err     error
		want    effects
		wantLog string
	}{
		"without an error": {
			want: effects{
				result:    "requeue",
				failures:  2, // the earlier failure and this requeue
				gauges:    "waiting=1",
				nextIn:    secondBackoff,
				nextCause: "requeued",
			},
			wantLog: "requeueing",
		},
		"with an error": {
			err:     errTeapot,
			want:    retriedWithBackoff("error"),
			wantLog: "ignored",
		},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			reconciler := returning(reconcile.Result{Requeue: true}, tc.err)

			got, logged := reconcileAfterOneFailure(t, reconciler)

			expect.Equal(t, "effects of the reconcile", got, tc.want)
			expect.Contains(t, "log", logged, tc.wantLog)
		})
	}
}
