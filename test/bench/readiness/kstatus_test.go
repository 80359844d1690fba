// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A step patches a workload, and names the state that the workload must then reach.
type step struct {
	patch       string // a JSON merge patch
	want        status.Status
	wantMessage string // a part of keep.Ready's message
}

const (
	noChange    = `{}`
	goodRollout = `{"spec":{"template":{"metadata":{"annotations":{"new":"yes"}}}}}`
	// The simulated kubelet never starts a pod with this annotation.
	brokenRollout = `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":"image-pull-error"}}}}}`
	shortDeadline = `{"spec":{"progressDeadlineSeconds":1}}`
)

// keep.Ready and kstatus agree on the statuses that Kubernetes' own controllers write after a
// creation, a good rollout and a broken one.
func TestKstatusAgrees(t *testing.T) {
	tests := []struct {
		kind     string
		replicas int64 // 0 for a kind without this field
		steps    []step
	}{
		{
			kind:     "Deployment",
			replicas: 2,
			steps: []step{
				{patch: noChange, want: status.CurrentStatus},
				{patch: goodRollout, want: status.CurrentStatus},
				{patch: brokenRollout, want: status.InProgressStatus, wantMessage: "1 of 2 pods are up to date"},
				{patch: shortDeadline, want: status.FailedStatus, wantMessage: "deadline"},
			},
		},
		{
			kind:     "StatefulSet",
			replicas: 2,
			steps: []step{
				{patch: noChange, want: status.CurrentStatus},
				{patch: goodRollout, want: status.CurrentStatus},
				{patch: brokenRollout, want: status.InProgressStatus, wantMessage: "1 of 2 pods are up to date"},
			},
		},
		{
			kind: "DaemonSet",
			steps: []step{
				{patch: noChange, want: status.CurrentStatus},
				{patch: goodRollout, want: status.CurrentStatus},
				{patch: brokenRollout, want: status.InProgressStatus, wantMessage: "0 of 1 pods are available"},
			},
		},
	}

	env := &envtest.Environment{Cluster: true, ControlPlaneStartTimeout: 2 * time.Minute}
	config, err := env.Start()
	harness.Must(t, err)
	t.Cleanup(func() { harness.Must(t, env.Stop()) })
	c, err := client.New(config, client.Options{})
	harness.Must(t, err)

	for _, test := range tests {
		t.Run(test.kind, func(t *testing.T) {
			t.Parallel()
			obj := newWorkload(test.kind, test.replicas)
			harness.Must(t, c.Create(t.Context(), obj))

			for _, step := range test.steps {
				patch := client.RawPatch(types.MergePatchType, []byte(step.patch))
				harness.Must(t, c.Patch(t.Context(), obj, patch))
				waitUntilBothAgree(t, c, obj, step)
			}
		})
	}
}

// newWorkload returns an apps/v1 object. It is unstructured, because kstatus accepts nothing else.
func newWorkload(kind string, replicas int64) *unstructured.Unstructured {
	type fields = map[string]any
	name := strings.ToLower(kind)
	spec := fields{
		"selector": fields{"matchLabels": fields{"app": name}},
		"template": fields{
			"metadata": fields{"labels": fields{"app": name}},
			"spec":     fields{"containers": []any{fields{"name": "main", "image": "app:1"}}},
		},
	}
	if replicas > 0 {
		spec["replicas"] = replicas
	}
	return &unstructured.Unstructured{Object: fields{
		"apiVersion": "apps/v1",
		"kind":       kind,
		"metadata":   fields{"namespace": "default", "name": name},
		"spec":       spec,
	}}
}

// statusForCondition translates keep's conditions into the terms of kstatus.
var statusForCondition = map[string]status.Status{
	"Ready":       status.CurrentStatus,
	"Reconciling": status.InProgressStatus,
	"Stalled":     status.FailedStatus,
}

// waitUntilBothAgree polls obj until both libraries report the status that the step expects.
// keep.Ready must not call a broken rollout ready at any time on the way.
func waitUntilBothAgree(t *testing.T, c client.Client, obj *unstructured.Unstructured, s step) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for {
		theirs, err := status.Compute(obj)
		harness.Must(t, err)
		condition, _, message := keep.StateOf(keep.Ready(obj))
		ours := statusForCondition[condition]

		oursMatches := ours == s.want && strings.Contains(message, s.wantMessage)
		if oursMatches && theirs.Status == s.want {
			return
		}

		report := fmt.Sprintf("after %s, keep says %s (%s), and kstatus %s (%s); want %s (%s)",
			s.patch, ours, message, theirs.Status, theirs.Message, s.want, s.wantMessage)
		if ours == status.CurrentStatus && s.want != status.CurrentStatus {
			t.Fatalf("a broken rollout is ready: %s", report)
		}
		if time.Now().After(deadline) {
			t.Fatalf("timed out: %s", report)
		}

		harness.Must(t, c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj))
		time.Sleep(20 * time.Millisecond)
	}
}
