// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/controller/reconcile"
)

func TestWhatFollowsFromRequeue(t *testing.T) {
	for says, c := range map[string]struct {
		err  error
		want aftermath
	}{
		"requeueing": {nil, aftermath{"requeue", 2, "waiting=1", "10ms requeued"}},
		"ignored":    {errTeapot, aftermath{"error", 2, "failing=1", "10ms retried"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, logged := aftermathOf(t, returning(reconcile.Result{Requeue: true}, c.err), func(*Options) {})
			if got != c.want || !strings.Contains(logged, says) {
				t.Errorf("%v: got %+v, want %+v and %s in\n%s", c.err, got, c.want, says, logged)
			}
		})
	}
}
