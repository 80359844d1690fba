// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/webhook/admission"
)

func injectProxy(_ context.Context, req admission.Request) admission.Response {
	if req.Operation == admissionv1.Delete {
		return admission.Allowed("")
	}
	var pod corev1.Pod
	if err := json.Unmarshal(req.Object.Raw, &pod); err != nil {
		return admission.Errored(http.StatusBadRequest, err)
	}
	if !slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == "proxy" }) {
		pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: "proxy", Image: "proxy:1"})
	}
	changed, err := json.Marshal(&pod)
	if err != nil {
		return admission.Errored(http.StatusInternalServerError, err)
	}
	return admission.PatchResponseFromRaw(req.Object.Raw, changed)
}

// TestInjector creates, updates and deletes a pod through a webhook that adds a container.
func TestInjector(t *testing.T) {
	c := serveLabelled(t, labelledHooks{mutating: map[string]admission.Handler{"injector": admission.HandlerFunc(injectProxy)}})
	ctx := t.Context()
	newPod := func(hook string, containers ...corev1.Container) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "injected", Labels: map[string]string{hookLabel: hook}},
			Spec:       corev1.PodSpec{Containers: containers, AutomountServiceAccountToken: new(false)},
		}
	}
	app, proxy := corev1.Container{Name: "app", Image: "app:1"}, corev1.Container{Name: "proxy", Image: "proxy:1"}
	// The server's own defaults for a pod that has both containers. It may first have to create the service account.
	want := newPod("none", app, proxy)
	eventually(t, "a pod can be created", func() error { return c.Create(ctx, want, client.DryRunAll) })
	check := func(what string, pod *corev1.Pod, err error) {
		t.Helper()
		if err != nil || !equality.Semantic.DeepEqual(pod.Spec, want.Spec) {
			t.Fatalf("%s: %v\ngot  %v\nwant %v", what, err, &pod.Spec, &want.Spec)
		}
	}
	complete, pod := newPod("injector", app, proxy), newPod("injector", app)
	check("create with the proxy", complete, c.Create(ctx, complete, client.DryRunAll))
	check("create", pod, c.Create(ctx, pod))
	pod.Spec.Containers[0].Image, want.Spec.Containers[0].Image = "app:2", "app:2"
	check("update", pod, c.Update(ctx, pod))
	check("update again", pod, c.Update(ctx, pod))
	check("update the status", pod, c.Status().Update(ctx, pod))
	if err := c.Delete(ctx, pod); err != nil {
		t.Fatal(err)
	}
	if err := c.Get(ctx, client.ObjectKeyFromObject(pod), pod); !apierrors.IsNotFound(err) {
		t.Errorf("after the deletion: %v", err)
	}
}
