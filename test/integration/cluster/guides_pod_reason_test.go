// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/guides/status"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Whatever state the Deployment is in, WithPodReason keeps the failure of another child, and
// returns the shorter of the reconcile's timer and its own poll.
func TestGuidePodReasonKeepsAFailedJob(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	ready, broken, notApplied := deployment(ns, "ready", 1), deployment(ns, "broken", 1), deployment(ns, "later", 1)
	broken.Spec.Template.Annotations = map[string]string{simulate: "not-ready"}
	create(t, ready, broken)
	available(t, ready)
	awaitObject(t, broken, "has a pod", func() bool { return broken.Status.Replicas == 1 })
	failedJob := keep.Stalled("ChildFailed", "Job migrate has failed")

	for _, tc := range []struct {
		name             string
		server           *appsv1.Deployment
		timer, wantTimer time.Duration
		wantMessage      string
	}{
		{name: "an earlier stage has failed", server: notApplied, timer: time.Hour, wantTimer: time.Hour},
		{name: "a later stage has failed", server: ready, timer: time.Hour, wantTimer: time.Hour},
		{name: "a long timer", server: broken, timer: time.Hour, wantTimer: 10 * time.Second, wantMessage: "; Pod broken-"},
		{name: "a short timer", server: broken, timer: time.Second, wantTimer: time.Second, wantMessage: "; Pod broken-"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			result, err := status.WithPodReason(t.Context(), c, tc.server, ctrl.Result{RequeueAfter: tc.timer}, failedJob)

			condition, reason, message := keep.StateOf(err)
			expect.Equal(t, "condition", condition, "Stalled")
			expect.Equal(t, "reason", reason, "ChildFailed")
			harness.Must(t, checkContainsAll(message, "Job migrate has failed"+tc.wantMessage))
			expect.Equal(t, "RequeueAfter", result.RequeueAfter, tc.wantTimer)
		})
	}
}
