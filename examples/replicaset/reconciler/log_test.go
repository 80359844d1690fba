// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/client/log"
)

// Each case reconciles once. set(n) is a ReplicaSet with n replicas, and pod(name) has its labels.
func TestEachChangeOfThePodsIsLogged(t *testing.T) {
	const quota = 2 // the cluster rejects any further creation of a pod
	for name, c := range map[string]struct {
		objects []client.Object
		want    []string // a part of each line in the log
	}{
		"no change": {
			objects: []client.Object{set(1), pod("p", owned)},
			want:    nil,
		},
		"up": {
			objects: []client.Object{set(3), pod("p", owned)},
			want:    []string{"Scaled pods from 1 to 3"},
		},
		"past the quota": {
			objects: []client.Object{set(9)},
			want:    []string{"Scaled pods from 0 to 2"},
		},
		"down": {
			objects: []client.Object{set(1), pod("p", owned), pod("q", owned)},
			want:    []string{"Scaled pods from 2 to 1"},
		},
		"adoption": {
			objects: []client.Object{set(1), pod("p")},
			want:    []string{"Adopted a pod"},
		},
		"release": {
			objects: []client.Object{set(1), pod("p", owned, labelled("db"))},
			want:    []string{"Released a pod", "Scaled pods from 0 to 1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var lines []string
			record := func(_, line string) { lines = append(lines, line) }
			logger := funcr.New(record, funcr.Options{})

			tc := newTestCluster(t, c.objects...)
			tc.refuse = func(n int) error {
				if n > quota {
					return errUnavailable
				}
				return nil
			}

			_, err := tc.Reconcile(log.IntoContext(t.Context(), logger), web)

			if !slices.EqualFunc(lines, c.want, strings.Contains) {
				t.Errorf("logged %q, want %q; error: %v", lines, c.want, err)
			}
		})
	}
}

// relatedEvents is an event recorder that puts the action and the related pod in front of each
// note, as in "(DeletePod p)". testCluster alone does not record those two.
type relatedEvents struct{ *testCluster }

func (r relatedEvents) Eventf(
	regarding, related runtime.Object, eventType, reason, action, note string, args ...any,
) {
	if related != nil {
		action += " " + related.(*corev1.Pod).Name
	}
	note = "(" + action + ") " + note
	r.testCluster.Eventf(regarding, related, eventType, reason, action, note, args...)
}

// Deleting a pod records one event, which says whether the deletion has succeeded.
func TestDeletionHasAnEvent(t *testing.T) {
	for deleteErr, want := range map[error]string{
		nil: "Normal SuccessfulDelete (DeletePod p) Deleted pod: p",
		errUnavailable: "Warning FailedDelete (DeletePod) " +
			"Error deleting: delete surplus pod p: try again later",
	} {
		tc := newTestCluster(t, set(0), pod("p", owned))
		tc.Recorder = relatedEvents{tc}

		err := tc.reconcileWith(interceptor.Funcs{
			Delete: func(
				context.Context, client.WithWatch, client.Object, ...client.DeleteOption,
			) error {
				return deleteErr
			},
		})

		if !errors.Is(err, deleteErr) || !slices.Equal(tc.recorder, []string{want}) {
			t.Errorf("got %v and the events %q, want %q", err, tc.recorder, want)
		}
	}
}
