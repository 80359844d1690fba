// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A PVC whose request was just raised is not ready, although its status shows no activity yet. That
// ends after a minute even if no event comes, so the owner must be polled.
func TestRaisedRequestIsNotReadyForAMinute(t *testing.T) {
	const (
		wants2Gi, has1Gi = "resources: {requests: {storage: 2Gi}}", "phase: Bound, capacity: {storage: 1Gi}, "
		request          = `{"f:spec":{"f:resources":{"f:requests":{"f:storage":{}}}}}`
		label            = `{"f:metadata":{"f:labels":{"f:app":{}}}}`
	)
	cases := map[string]struct {
		status, changed string
		age             time.Duration
		want            readiness
		wantPoll        time.Duration
	}{
		"just raised": {
			status: has1Gi, changed: request,
			want:     notReady("its volume has 1Gi instead of 2Gi: its expansion has not begun yet"),
			wantPoll: outcome.DefaultPoll,
		},
		"nobody resizes":  {status: has1Gi, changed: request, age: time.Minute, want: isReady},
		"just labelled":   {status: has1Gi, changed: label, want: isReady},
		"just created":    {status: "phase: Pending", changed: request, want: isReady},
		"grown":           {status: "capacity: {storage: 2Gi}", changed: request, want: isReady},
		"waits for a pod": {status: has1Gi + conditionsYAML("FileSystemResizePending=True"), changed: request, want: isReady},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			pvc := objectAtGeneration2(t, pvcKind, wants2Gi, tc.status)
			pvc.SetManagedFields([]metav1.ManagedFieldsEntry{{
				Time:     new(metav1.NewTime(time.Now().Add(-tc.age))),
				FieldsV1: metav1.NewFieldsV1(tc.changed),
			}})

			for _, form := range unstructuredAndTyped(t, pvc) {
				state, _ := outcome.Of(keep.Ready(form), false)
				expect.Equal(t, fmt.Sprintf("readiness as %T", form), readinessOf(form), tc.want)
				expect.Equal(t, fmt.Sprintf("poll as %T", form), state.Poll, tc.wantPoll)
				expect.Equal(t, fmt.Sprintf("holds back a stage as %T", form), holdsBackAStage(form), false)
			}
		})
	}
}
