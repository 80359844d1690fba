// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

// These tests check "When a child is not ready" in docs/status.md, with what Kubernetes' own
// controllers write.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// awaitState reloads obj and calls check, until the state that keep would report for its error
// contains all parts. It returns that state as "condition reason: message".
func awaitState(t *testing.T, obj client.Object, check func() error, parts ...string) (got string) {
	t.Helper()
	eventually(t, "the state of "+obj.GetName(), func() error {
		if err := reload(t, obj); err != nil {
			return err
		}
		condition, reason, message := keep.StateOf(check())
		got = condition + " " + reason + ": " + message
		return checkContainsAll(got, parts...)
	})
	return got
}

// podsOfCommand returns the pods that the kubectl command at the end of a message selects.
func podsOfCommand(t *testing.T, message string) []corev1.Pod {
	t.Helper()
	var ns, labels string
	_, command, _ := strings.Cut(message, "run: ")
	if _, err := fmt.Sscanf(command, "kubectl describe pods -n %s -l %s", &ns, &labels); err != nil {
		t.Fatalf("%q has no command: %v", message, err)
	}

	list, err := kube.CoreV1().Pods(ns).List(t.Context(), metav1.ListOptions{LabelSelector: labels})
	harness.Must(t, err)
	return list.Items
}

// listCounter counts the calls of List. If err is set, they fail with it.
type listCounter struct {
	client.Reader
	lists int
	err   error
}

func (r *listCounter) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	r.lists++
	if r.err != nil {
		return r.err
	}
	return r.Reader.List(ctx, list, opts...)
}

// When new pods do not start, keep.Ready names a kubectl command that shows why.
// keep.WithPodReason lists the pods and reports the reason itself.
func TestReadinessOfABrokenRollout(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		annotations, nodeSelector map[string]string // of the new pods
		wantPodReason             string
	}{
		{annotations: map[string]string{simulate: "image-pull-error"}, wantPodReason: "ImagePullBackOff"},
		{annotations: map[string]string{simulate: "crash"}, wantPodReason: "CrashLoopBackOff"},
		{nodeSelector: map[string]string{"zone": "nowhere"}, wantPodReason: "nodes are available"},
	} {
		t.Run(tc.wantPodReason, func(t *testing.T) {
			t.Parallel()
			ns := namespace(t)
			web := deployment(ns, "web", 1)
			web.Spec.MinReadySeconds = 5 // a pod that crashes is ready for a moment
			unrelated := deployment(ns, "other", 1)
			create(t, web, unrelated)

			reader := &listCounter{Reader: c}
			ready := func() error { return keep.Ready(web) }
			readyWithPodReason := func() error { return keep.WithPodReason(t.Context(), reader, web, ready()) }

			available(t, web)
			expect.ErrorIs(t, "a ready Deployment", readyWithPodReason(), nil)
			expect.Equal(t, "lists for a ready Deployment", reader.lists, 0)

			// Break the rollout. The command selects the old and the new pod, but no unrelated one.
			patch(t, web, func() {
				web.Spec.Template.Annotations = tc.annotations
				web.Spec.Template.Spec.NodeSelector = tc.nodeSelector
			})
			awaitState(t, web, readyWithPodReason, "Reconciling ChildNotReady", "; Pod web-", tc.wantPodReason)
			message := awaitState(t, web, ready, "Reconciling ChildNotReady", "its new pods are not available")
			expect.Equal(t, "pods selected by "+message, len(podsOfCommand(t, message)), 2)

			// Let the rollout fail. Its deadline must be longer than minReadySeconds.
			patch(t, web, func() { web.Spec.ProgressDeadlineSeconds = new(int32(6)) })
			awaitState(t, web, ready,
				"Stalled ChildFailed", "its new pods are not available", "deadline", "kubectl describe pods")
			awaitState(t, web, readyWithPodReason, "Stalled ChildFailed", "; Pod web-", tc.wantPodReason)

			// If the pods cannot be listed, the Deployment's own failure is still reported.
			reader.err = errors.New("pods is forbidden")
			awaitState(t, web, readyWithPodReason, "Stalled ChildFailed: Deployment web", "pods is forbidden")
		})
	}
}

// If a Deployment cannot create its ReplicaSet, keep.Ready reports the server's reason.
func TestReadinessOfADeploymentWhoseReplicaSetIsRefused(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	quota, web := newQuota(ns, "count/replicasets.apps", "0"), deployment(ns, "web", 1)
	create(t, quota)
	awaitQuotaUsage(t, c, quota, "0")
	eventually(t, "admission has seen the quota", func() error {
		probe := &appsv1.ReplicaSet{
			ObjectMeta: objectMeta(ns, "probe"),
			Spec:       appsv1.ReplicaSetSpec{Selector: selector("probe"), Template: template("probe", nil)},
		}
		return checkErrorContains(c.Create(t.Context(), probe, client.DryRunAll), "exceeded quota")
	})

	create(t, web)

	ready := func() error { return keep.Ready(web) }
	awaitState(t, web, ready, "Reconciling ChildNotReady", "exceeded quota")
}

// For a stuck or failed Job, keep.Ready names a kubectl command that selects the Job's pod.
func TestReadinessOfAJobNamesItsPods(t *testing.T) {
	t.Parallel()
	for behaviour, wantMessage := range map[string]string{
		"image-pull-error": "it is still running",
		"crash":            "backoff limit; to see why",
	} {
		job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: namespace(t), Name: "migrate"}}
		job.Spec.BackoffLimit = new(int32(0))
		job.Spec.Template = template("migrate", map[string]string{simulate: behaviour})
		job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
		create(t, job)

		message := awaitState(t, job, func() error { return keep.Ready(job) }, wantMessage)

		expect.Equal(t, "pods selected by "+message, len(podsOfCommand(t, message)), 1)
	}
}
