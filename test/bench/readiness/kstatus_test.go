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
)

const workload = `{"apiVersion":"apps/v1","kind":"KIND","metadata":{"namespace":"default","name":"NAME"},"spec":{SPEC
	"selector":{"matchLabels":{"app":"NAME"}},
	"template":{"metadata":{"labels":{"app":"NAME"}},"spec":{"containers":[{"name":"main","image":"app:1"}]}}}}`

// A step changes a workload. Its controller then brings it to a state for which keep.Ready has a message with the text.
type step struct {
	patch, text string
	want        status.Status
}

var (
	created = step{`{}`, "", status.CurrentStatus}
	updated = step{`{"spec":{"template":{"metadata":{"annotations":{"new":"yes"}}}}}`, "", status.CurrentStatus}
	broken  = `{"spec":{"template":{"metadata":{"annotations":{"wherry.dev/simulate":"image-pull-error"}}}}}`
)

// TestKstatusAgrees compares the verdicts on what Kubernetes' own controllers write.
func TestKstatusAgrees(t *testing.T) {
	env := &envtest.Environment{Cluster: true, ControlPlaneStartTimeout: 2 * time.Minute}
	config, err := env.Start()
	must(t, err)
	t.Cleanup(func() { must(t, env.Stop()) })
	c, err := client.New(config, client.Options{})
	must(t, err)
	for kind, test := range map[string]struct {
		spec  string
		steps []step
	}{
		"Deployment": {`"replicas":2,`, []step{created, updated, {broken, "1 of 2 pods are up to date", status.InProgressStatus},
			{`{"spec":{"progressDeadlineSeconds":1}}`, "deadline", status.FailedStatus}}},
		"StatefulSet": {`"replicas":2,`, []step{created, updated, {broken, "1 of 2 pods are up to date", status.InProgressStatus}}},
		"DaemonSet":   {``, []step{created, updated, {broken, "0 of 1 pods are available", status.InProgressStatus}}},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			obj := &unstructured.Unstructured{}
			must(t, obj.UnmarshalJSON([]byte(strings.NewReplacer("KIND", kind, "NAME", strings.ToLower(kind), "SPEC", test.spec).Replace(workload))))
			must(t, c.Create(t.Context(), obj))
			for _, s := range test.steps {
				must(t, c.Patch(t.Context(), obj, client.RawPatch(types.MergePatchType, []byte(s.patch))))
				follow(t, c, obj, s)
			}
		})
	}
}

// follow waits until both have the verdict of a step. A broken rollout must not be ready at any time on the way.
func follow(t *testing.T, c client.Client, obj *unstructured.Unstructured, s step) {
	asKstatus := map[string]status.Status{
		"Ready": status.CurrentStatus, "Reconciling": status.InProgressStatus, "Stalled": status.FailedStatus,
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		theirs, err := status.Compute(obj)
		must(t, err)
		condition, _, message := keep.StateOf(keep.Ready(obj))
		ours := asKstatus[condition]
		if ours == s.want && theirs.Status == s.want && strings.Contains(message, s.text) {
			return
		}
		verdicts := fmt.Sprintf("after %s, keep says %s (%s), and kstatus %s (%s)", s.patch, ours, message, theirs.Status, theirs.Message)
		if ours == status.CurrentStatus && s.want != status.CurrentStatus || time.Now().After(deadline) {
			t.Fatal(verdicts)
		}
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
