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

func TestEachChangeOfThePodsIsLogged(t *testing.T) {
	const quota = 2
	for name, c := range map[string]struct {
		objects []client.Object
		want    []string
	}{
		"no change":      {[]client.Object{set(1), pod("p", owned)}, nil},
		"up":             {[]client.Object{set(3), pod("p", owned)}, []string{"Scaled pods from 1 to 3"}},
		"past the quota": {[]client.Object{set(9)}, []string{"Scaled pods from 0 to 2"}},
		"down":           {[]client.Object{set(1), pod("p", owned), pod("q", owned)}, []string{"Scaled pods from 2 to 1"}},
		"adoption":       {[]client.Object{set(1), pod("p")}, []string{"Adopted a pod"}},
		"release":        {[]client.Object{set(1), pod("p", owned, labelled("db"))}, []string{"Released a pod", "Scaled pods from 0 to 1"}},
	} {
		t.Run(name, func(t *testing.T) {
			var lines []string
			logger := funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{})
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

// relatedEvents records the action and the related pod of each event in its note.
type relatedEvents struct{ *testCluster }

func (r relatedEvents) Eventf(regarding, related runtime.Object, eventType, reason, action, note string, args ...any) {
	if related != nil {
		action += " " + related.(*corev1.Pod).Name
	}
	r.testCluster.Eventf(regarding, related, eventType, reason, action, "("+action+") "+note, args...)
}

func TestDeletionHasAnEvent(t *testing.T) {
	for want, answer := range map[string]error{
		"Normal SuccessfulDelete (DeletePod p) Deleted pod: p":                                   nil,
		"Warning FailedDelete (DeletePod) Error deleting: delete surplus pod p: try again later": errUnavailable,
	} {
		tc := newTestCluster(t, set(0), pod("p", owned))
		tc.Recorder = relatedEvents{tc}
		err := tc.reconcileWith(interceptor.Funcs{
			Delete: func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error { return answer },
		})
		if !errors.Is(err, answer) || !slices.Equal(tc.recorder, []string{want}) {
			t.Errorf("got %v and the events %q, want %q", err, tc.recorder, want)
		}
	}
}
