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
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// injectProxy adds a sidecar to each pod that has none. docs/webhooks.md links to it as an example.
func injectProxy(_ context.Context, req admission.Request) admission.Response {
	if req.Operation == admissionv1.Delete {
		return admission.Allowed("")
	}
	// With a Decoder, the patch keeps the fields that a newer cluster has added to pods.
	var pod corev1.Pod
	if err := admission.NewDecoder(nil).Decode(req, &pod); err != nil {
		return admission.Errored(http.StatusBadRequest, err)
	}
	if !slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == "proxy" }) {
		pod.Spec.Containers = append(pod.Spec.Containers, proxyContainer())
	}
	changed, err := json.Marshal(&pod)
	if err != nil {
		return admission.Errored(http.StatusInternalServerError, err)
	}
	return admission.PatchResponseFromRaw(req.Object.Raw, changed)
}

// proxyContainer returns a container that the restricted Pod Security level accepts.
func proxyContainer() corev1.Container {
	size := corev1.ResourceList{
		"cpu":    resource.MustParse("50m"),
		"memory": resource.MustParse("32Mi"),
	}
	return corev1.Container{
		Name:      "proxy",
		Image:     "proxy:1",
		Resources: corev1.ResourceRequirements{Requests: size, Limits: size},
		SecurityContext: &corev1.SecurityContext{
			RunAsNonRoot:             new(true),
			RunAsUser:                new(int64(65534)), // the image names no user
			AllowPrivilegeEscalation: new(false),
			ReadOnlyRootFilesystem:   new(true),
			Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile: &corev1.SeccompProfile{
				Type: corev1.SeccompProfileTypeRuntimeDefault,
			},
		},
	}
}

// serveInjector makes the API server call injectProxy for objects whose hookLabel is "injector".
func serveInjector(t *testing.T) client.Client {
	handlers := map[string]admission.Handler{"injector": admission.HandlerFunc(injectProxy)}
	return serveLabelled(t, labelledHooks{mutating: handlers})
}

// The injected container must not make a restricted namespace reject the pod.
func TestInjectorInRestrictedNamespace(t *testing.T) {
	c := serveInjector(t)
	namespace := &corev1.Namespace{}
	namespace.GenerateName = "restricted-"
	namespace.Labels = map[string]string{"pod-security.kubernetes.io/enforce": "restricted"}
	createForTest(t, c, namespace)
	app := proxyContainer() // for its security context
	app.Name = "app"
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace.Name,
			Name:      "injected",
			Labels:    map[string]string{hookLabel: "injector"},
		},
		Spec: corev1.PodSpec{Containers: []corev1.Container{app}},
	}

	eventually(t, "the pod can be created", func() error {
		return c.Create(t.Context(), pod, client.DryRunAll)
	})

	if len(pod.Spec.Containers) != 2 {
		t.Errorf("got the containers %v, want app and proxy", pod.Spec.Containers)
	}
}

// Through its whole life, a pod has the sidecar exactly once, and the webhook changes nothing else.
func TestInjector(t *testing.T) {
	c := serveInjector(t)
	ctx := t.Context()
	newPod := func(hook string, containers ...corev1.Container) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: "default",
				Name:      "injected",
				Labels:    map[string]string{hookLabel: hook},
			},
			Spec: corev1.PodSpec{Containers: containers, AutomountServiceAccountToken: new(false)},
		}
	}
	app, proxy := corev1.Container{Name: "app", Image: "app:1"}, proxyContainer()

	// The expected spec is what the server makes of a pod with both containers, without the
	// webhook. The server may first have to create the service account.
	want := newPod("none", app, proxy)
	eventually(t, "a pod can be created", func() error { return c.Create(ctx, want, client.DryRunAll) })
	expectWantedSpec := func(what string, pod *corev1.Pod, err error) {
		t.Helper()
		if err != nil || !equality.Semantic.DeepEqual(pod.Spec, want.Spec) {
			t.Fatalf("%s: %v\ngot  %v\nwant %v", what, err, &pod.Spec, &want.Spec)
		}
	}

	withProxy, pod := newPod("injector", app, proxy), newPod("injector", app)
	expectWantedSpec("create with the proxy", withProxy, c.Create(ctx, withProxy, client.DryRunAll))
	expectWantedSpec("create", pod, c.Create(ctx, pod))

	pod.Spec.Containers[0].Image, want.Spec.Containers[0].Image = "app:2", "app:2"
	expectWantedSpec("update", pod, c.Update(ctx, pod))
	expectWantedSpec("update again", pod, c.Update(ctx, pod))
	expectWantedSpec("update the status", pod, c.Status().Update(ctx, pod))

	must(t, c.Delete(ctx, pod))
	if err := c.Get(ctx, client.ObjectKeyFromObject(pod), pod); !apierrors.IsNotFound(err) {
		t.Errorf("after the deletion: got %v, want NotFound", err)
	}
}
