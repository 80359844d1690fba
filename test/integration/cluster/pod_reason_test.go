// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"errors"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Whatever state the Deployment is in, WithPodReason keeps the condition and the reason of the
// error, and lists pods only if they can explain something. It lists them from the API server while
// the workload is not ready, and only adds text, so a role without access to pods changes nothing
// but the message.
func TestPodReasonKeepsTheError(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	ready, broken, notApplied := deployment(ns, "ready", 1), deployment(ns, "broken", 1), deployment(ns, "later", 1)
	broken.Spec.Template.Annotations = map[string]string{simulate: "not-ready"}
	create(t, ready, broken)
	available(t, ready)
	awaitObject(t, broken, "has a pod", func() bool { return broken.Status.Replicas == 1 })

	failedJob := keep.Stalled("ChildFailed", "Job migrate has failed")
	conflict := apierrors.NewConflict(appsv1.Resource("deployments"), "broken", errors.New("it has changed"))
	forbidden := apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("no role allows that"))

	for _, tc := range []struct {
		name         string
		server       *appsv1.Deployment
		err, listErr error
		wantAdded    string // empty if the pods must not be listed
	}{
		{name: "an earlier stage has failed", server: notApplied, err: failedJob},
		{name: "a later stage has failed", server: ready, err: failedJob},
		{name: "no workload", err: failedJob},
		{name: "no error", server: broken},
		{name: "a conflict", server: broken, err: conflict},
		{name: "another child has failed", server: broken, err: failedJob, wantAdded: "; Pod broken-"},
		{name: "an ordinary error", server: broken, err: errors.New("timeout"), wantAdded: "; Pod broken-"},
		{name: "a role without pods", server: broken, err: keep.Ready(broken), listErr: forbidden, wantAdded: "; cannot list the pods"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			reader := &listCounter{Reader: c, err: tc.listErr}

			err := keep.WithPodReason(t.Context(), reader, tc.server, tc.err)

			wantCondition, wantReason, wantMessage := keep.StateOf(tc.err)
			condition, reason, message := keep.StateOf(err)
			expect.Equal(t, "condition", condition, wantCondition)
			expect.Equal(t, "reason", reason, wantReason)
			expect.ErrorIs(t, "the error", err, tc.err)
			harness.Must(t, checkContainsAll(message, wantMessage+tc.wantAdded))
			expect.Equal(t, "pods are listed", reader.lists > 0, tc.wantAdded != "")
		})
	}
}

// A workload that waits for an unbound PVC names that PVC's storage class, and no other PVC's. The
// class is not looked up, because reading it would need a ClusterRole.
func TestReadinessNamesAMistypedStorageClass(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	mounted, unrelated := newPVC(ns), newPVC(ns)
	mounted.Name, mounted.Spec.StorageClassName = "mounted", new("fsat")
	unrelated.Name, unrelated.Spec.StorageClassName = "unrelated", new("other")
	claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: mounted.Name}
	web := deployment(ns, "web", 1)
	web.Spec.Template.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
	pod := &corev1.Pod{ObjectMeta: objectMeta(ns, "single"), Spec: web.Spec.Template.Spec}
	create(t, mounted, unrelated, web, pod)

	for _, workload := range []client.Object{web, pod} {
		ready := func() error { return keep.Ready(unrelated, keep.With(mounted, keep.Retain), workload) }
		awaitState(t, workload, ready, "Reconciling ChildNotReady", `PVC mounted stays unbound, check that the storage class "fsat" exists`)
	}

	// The PVC alone stays ready, because its class may bind it only once a pod needs it.
	expect.ErrorIs(t, "the PVC alone", keep.Ready(mounted), nil)
}
