// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
)

// In each case, the stored status is correct for one ready pod, and there is a further pod. Only
// terminatingReplicas can change. An old API server drops that field, so a missing value must count
// as 0, or each reconcile would write the status.
func TestStatusIsWrittenOnlyIfItHasChanged(t *testing.T) {
	for name, c := range map[string]struct {
		terminating *int32 // in the stored status
		further     *corev1.Pod
		want        string // a part of the patch, or "" if none may be sent
	}{
		"an old server": {
			further: pod("x", labelled("db")),
			want:    "",
		},
		"a pod terminates": {
			further: pod("x", owned, beingDeleted),
			want:    `"status":{"terminatingReplicas":1}`,
		},
		"it has finished": {
			terminating: new(int32(1)),
			further:     pod("x", owned, beingDeleted, phase(corev1.PodFailed)),
			want:        `"status":{"terminatingReplicas":0}`,
		},
		"an orphan": {
			terminating: new(int32(0)),
			further:     pod("x", beingDeleted),
			want:        "",
		},
		"other labels": {
			terminating: new(int32(0)),
			further:     pod("x", owned, beingDeleted, labelled("db")),
			want:        "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			rs := set(1)
			rs.Status = appsv1.ReplicaSetStatus{
				ObservedGeneration:   4,
				Replicas:             1,
				ReadyReplicas:        1,
				AvailableReplicas:    1,
				FullyLabeledReplicas: 1,
				TerminatingReplicas:  c.terminating,
			}
			tc := newTestCluster(t, rs, pod("p", owned, readyFor(time.Hour)), c.further)

			sent := ""
			err := tc.reconcileWith(interceptor.Funcs{
				SubResourcePatch: func(
					_ context.Context, _ client.Client, _ string,
					obj client.Object, patch client.Patch, _ ...client.SubResourcePatchOption,
				) error {
					data, err := patch.Data(obj)
					sent = string(data)
					return err
				},
			})

			if err != nil || (sent == "") != (c.want == "") || !strings.Contains(sent, c.want) {
				t.Errorf("sent %q, want %q; error: %v", sent, c.want, err)
			}
		})
	}
}

func TestStatusHasTheFirstFailureAndTheNextAvailablePod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// A pod is available after it has been ready for 60 seconds. So "a" is available, and "b"
		// will be in 10 seconds. synctest's clock stands still meanwhile.
		rs := set(3, func(rs *appsv1.ReplicaSet) { rs.Spec.MinReadySeconds = 60 })
		pods := []corev1.Pod{
			*pod("a", readyFor(time.Minute)),
			*pod("b", readyFor(50*time.Second)),
			*pod("c", readyFor(0)),
		}
		want := appsv1.ReplicaSetStatus{
			ObservedGeneration:   4,
			Replicas:             3,
			ReadyReplicas:        3,
			AvailableReplicas:    1,
			FullyLabeledReplicas: 3,
			TerminatingReplicas:  new(int32(0)),
			Conditions: []appsv1.ReplicaSetCondition{{
				Type:               "ReplicaFailure",
				Status:             "True",
				Reason:             "First",
				Message:            "try again later",
				LastTransitionTime: metav1.Now(),
			}},
		}

		// The second failure must not replace the condition of the first.
		for _, reason := range []string{"First", "Second"} {
			status, next := observe(rs, pods, 0, &failed{reason, errUnavailable}, time.Now())
			if !reflect.DeepEqual(status, want) || next != 10*time.Second {
				t.Errorf("%s: got %v and %v, want %v and 10s", reason, &status, next, &want)
			}
			rs.Status = status
		}
	})
}
