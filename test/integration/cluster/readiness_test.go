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

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/internal/guides/status"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// awaitVerdict reads obj until "condition reason: message" of judge's error has all texts. It
// returns that line.
func awaitVerdict(t *testing.T, obj client.Object, judge func() error, texts ...string) (got string) {
	t.Helper()
	eventually(t, fmt.Sprintf("the verdict has %q", texts), func() error {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj); err != nil {
			return err
		}
		condition, reason, message := keep.StateOf(judge())
		got = condition + " " + reason + ": " + message
		for _, text := range texts {
			if !strings.Contains(got, text) {
				return errors.New(got)
			}
		}
		return nil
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

// listCounter counts the lists, and fails them if it has an error.
type listCounter struct {
	client.Reader
	lists int
	err   error
}

func (r *listCounter) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if r.lists++; r.err != nil {
		return r.err
	}
	return r.Reader.List(ctx, list, opts...)
}

func TestReadinessOfABrokenRollout(t *testing.T) {
	t.Parallel()
	for podReason, breakIt := range map[string]func(*corev1.PodTemplateSpec){
		"ImagePullBackOff":    func(p *corev1.PodTemplateSpec) { p.Annotations = map[string]string{simulate: "image-pull-error"} },
		"CrashLoopBackOff":    func(p *corev1.PodTemplateSpec) { p.Annotations = map[string]string{simulate: "crash"} },
		"nodes are available": func(p *corev1.PodTemplateSpec) { p.Spec.NodeSelector = map[string]string{"zone": "nowhere"} },
	} {
		t.Run(podReason, func(t *testing.T) {
			t.Parallel()
			ns := namespace(t)
			web, live := deployment(ns, "web", 1), &listCounter{Reader: c}
			web.Spec.MinReadySeconds = 5 // a pod that crashes is ready for a moment
			create(t, web, deployment(ns, "other", 1))
			ready := func() error { return keep.Ready(web) }
			recipe := func() error {
				result, err := status.ReadyWithPodReason(t.Context(), live, web)
				if (result.RequeueAfter > 0) != (err != nil) {
					t.Errorf("got %+v with the error %v, want a poll only while it is not ready", result, err)
				}
				return err
			}

			available(t, web)
			if err := recipe(); err != nil || live.lists != 0 {
				t.Errorf("a ready Deployment: got %v and %d lists, want no error and no list", err, live.lists)
			}

			patch(t, web, func() { breakIt(&web.Spec.Template) })
			awaitVerdict(t, web, recipe, "Reconciling ChildNotReady: Pod web-", podReason)
			message := awaitVerdict(t, web, ready, "Reconciling ChildNotReady", "its new pods are not available")
			if got := podsOfCommand(t, message); len(got) != 2 {
				t.Errorf("%s: the command selects %d pods, want the old and the new one", message, len(got))
			}

			patch(t, web, func() { web.Spec.ProgressDeadlineSeconds = new(int32(6)) })
			awaitVerdict(t, web, ready, "Stalled ChildFailed", "its new pods are not available", "deadline", "kubectl describe pods")
			awaitVerdict(t, web, recipe, "Stalled ChildFailed: Pod web-", podReason)

			live.err = errors.New("pods is forbidden")
			awaitVerdict(t, web, recipe, "Stalled ChildFailed: Deployment web", "pods is forbidden")
		})
	}
}

func TestReadinessOfADeploymentWhoseReplicaSetIsRefused(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	quota, web := quotaOf(ns, "count/replicasets.apps", "0"), deployment(ns, "web", 1)
	create(t, quota)
	awaitUsage(t, c, quota, "0")
	eventually(t, "admission has seen the quota", func() error {
		set := objectFrom(t, `{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: probe, namespace: `+ns+`},
			spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}}`)
		if err := c.Create(t.Context(), set, client.DryRunAll); err == nil || !strings.Contains(err.Error(), "exceeded quota") {
			return fmt.Errorf("got %v, want an exceeded quota", err)
		}
		return nil
	})

	create(t, web)
	awaitVerdict(t, web, func() error { return keep.Ready(web) }, "Reconciling ChildNotReady", "exceeded quota")
}

func TestReadinessOfAJobNamesItsPods(t *testing.T) {
	t.Parallel()
	for behaviour, text := range map[string]string{"image-pull-error": "it is still running", "crash": "backoff limit; to see why"} {
		job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: namespace(t), Name: "migrate"}}
		job.Spec.BackoffLimit = new(int32(0))
		job.Spec.Template = template("migrate", map[string]string{simulate: behaviour})
		job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
		create(t, job)

		message := awaitVerdict(t, job, func() error { return keep.Ready(job) }, text)
		if got := podsOfCommand(t, message); len(got) != 1 {
			t.Errorf("%s: the command selects %d pods, want 1", message, len(got))
		}
	}
}
