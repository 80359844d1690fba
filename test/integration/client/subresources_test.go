// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// unstructuredScale returns a Scale without a name or namespace.
func unstructuredScale(replicas int64) *unstructured.Unstructured {
	scale := newUnstructured(scaleKind, "", "")
	scale.Object["spec"] = map[string]any{"replicas": replicas}
	return scale
}

var scaleKind = autoscalingv1.SchemeGroupVersion.WithKind("Scale")

func replicasOf(scale *unstructured.Unstructured) int64 {
	replicas, _, _ := unstructured.NestedInt64(scale.Object, "spec", "replicas")
	return replicas
}

// The scale subresource works for typed and unstructured objects, with a Scale in either form.
func TestScale(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	ns, ctx, scales := createNamespace(t, c), t.Context(), c.SubResource("scale")
	widget := newWidget(ns, "w")

	for _, obj := range []client.Object{newDeployment(ns, "d"), widget} {
		t.Run(fmt.Sprintf("%T", obj), func(t *testing.T) {
			must(t, c.Create(ctx, obj))

			scale := &autoscalingv1.Scale{}
			must(t, scales.Get(ctx, obj, scale))
			expect.Equal(t, "replicas at first", scale.Spec.Replicas, 1)

			scale.Spec.Replicas = 3
			must(t, scales.Update(ctx, obj, client.WithSubResourceBody(scale)))
			expect.Equal(t, "replicas after Update", scale.Spec.Replicas, 3)
			expect.Equal(t, "the Scale has a version", scale.ResourceVersion != "", true)

			before := scale.DeepCopy()
			scale.Spec.Replicas = 4
			must(t, scales.Patch(ctx, obj, client.MergeFrom(before), client.WithSubResourceBody(scale)))
			expect.Equal(t, "replicas after Patch", scale.Spec.Replicas, 4)

			untyped := newUnstructured(scaleKind, "", "")
			must(t, scales.Get(ctx, obj, untyped))
			expect.Equal(t, "replicas in an unstructured Scale", replicasOf(untyped), 4)
		})
	}

	// No write has rounded the large integer in the Widget.
	must(t, c.Get(ctx, client.ObjectKeyFromObject(widget), widget))
	expect.Equal[any](t, "spec.big", nestedField(widget, "spec", "big"), tooBigForFloat)
}

// The body of a subresource needs no name or namespace, and no type in the scheme.
func TestSubResourceBodyWithoutAName(t *testing.T) {
	t.Parallel()
	onlyApps := runtime.NewScheme()
	must(t, appsv1.AddToScheme(onlyApps))
	schemes := map[string]*runtime.Scheme{"default scheme": nil, "scheme without Scale": onlyApps}

	for name, scheme := range schemes {
		t.Run(name, func(t *testing.T) {
			c := newClient(t, client.Options{Scheme: scheme})
			ns, ctx := createNamespace(t, newClient(t, client.Options{})), t.Context()
			scales, owner := c.SubResource("scale"), client.FieldOwner("me")
			deployment := newDeployment(ns, "d")
			must(t, c.Create(ctx, deployment))

			updated := &autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: 2}}
			must(t, scales.Update(ctx, deployment, client.WithSubResourceBody(updated)))
			expect.Equal(t, "name after Update", updated.Name, "d")
			expect.Equal(t, "replicas after Update", updated.Spec.Replicas, 2)

			patched := unstructuredScale(3)
			must(t, scales.Patch(ctx, deployment, client.Apply, client.WithSubResourceBody(patched),
				owner, client.ForceOwnership))
			expect.Equal(t, "replicas after an apply with Patch", replicasOf(patched), 3)

			applied := unstructuredScale(4)
			parent := newUnstructured(appsv1.SchemeGroupVersion.WithKind("Deployment"), ns, "d")
			body := &client.SubResourceApplyOptions{
				SubResourceBody: client.ApplyConfigurationFromUnstructured(applied),
			}
			must(t, scales.Apply(ctx, client.ApplyConfigurationFromUnstructured(parent), body,
				owner, client.ForceOwnership))
			expect.Equal(t, "replicas after Apply", replicasOf(applied), 4)
		})
	}
}

// Creating a subresource fills its body with the response.
func TestToken(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	ns := createNamespace(t, c)
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "s"}}
	must(t, c.Create(t.Context(), account))
	request := &authenticationv1.TokenRequest{}
	request.Spec.ExpirationSeconds = new(int64(3600))

	must(t, c.SubResource("token").Create(t.Context(), account, request))

	if request.Status.Token == "" {
		t.Errorf("got %v, want a token in its status", request)
	}
}

// The server answers a binding or an eviction with a Status, which must not overwrite the body.
func TestEvictionAndBinding(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	ns, ctx := createNamespace(t, c), t.Context()
	createPod := func(name string) *corev1.Pod {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}}
		pod.Spec.Containers = []corev1.Container{{Name: "c", Image: "i"}}
		must(t, c.Create(ctx, pod))
		return pod
	}
	pod := createPod("p")

	binding := &corev1.Binding{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "p"},
		Target:     corev1.ObjectReference{Kind: "Node", Name: "n1"},
	}
	must(t, c.SubResource("binding").Create(ctx, pod, binding))
	expect.Equal(t, "target of the Binding", binding.Target.Name, "n1")
	must(t, c.Get(ctx, client.ObjectKeyFromObject(pod), pod))
	expect.Equal(t, "node of the Pod", pod.Spec.NodeName, "n1")

	// The evicted Pod stays, because its node has no kubelet.
	eviction := &policyv1.Eviction{}
	must(t, c.SubResource("eviction").Create(ctx, pod, eviction, client.DryRunAll))
	must(t, c.SubResource("eviction").Create(ctx, pod, eviction))
	must(t, c.Get(ctx, client.ObjectKeyFromObject(pod), pod))
	expect.Equal(t, "the Pod is being deleted", pod.DeletionTimestamp != nil, true)

	// A subresource can be read into the object itself.
	other := createPod("other")
	must(t, c.SubResource("ephemeralcontainers").Get(ctx, other, other))
}

// TestStatusIsOverwrittenInMemory checks that Update and Patch ignore a changed status, and
// overwrite it in memory with the server's response.
func TestStatusIsOverwrittenInMemory(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	ns, ctx := createNamespace(t, c), t.Context()
	tests := map[string]struct {
		patch        bool // instead of an update
		addFinalizer bool // without it, the write changes nothing on the server
	}{
		"update":      {addFinalizer: true},
		"patch":       {patch: true, addFinalizer: true},
		"status-only": {patch: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			widget := newWidget(ns, name)
			must(t, c.Create(ctx, widget))
			before := widget.DeepCopy()
			setPhase(t, widget, "Ready")
			if test.addFinalizer {
				widget.SetFinalizers([]string{"example.com/f"})
			}

			if test.patch {
				must(t, c.Patch(ctx, widget, client.MergeFrom(before)))
			} else {
				must(t, c.Update(ctx, widget))
			}

			expect.Equal(t, "phase in memory", nestedField(widget, "status", "phase"), nil)
			changed := widget.GetResourceVersion() != before.GetResourceVersion()
			expect.Equal(t, "the version has changed", changed, test.addFinalizer)
			checkStatusWrites(t, c, widget)
		})
	}
}

// checkStatusWrites checks that the status subresource does store the phase of a Widget.
func checkStatusWrites(t *testing.T, c client.Client, widget *unstructured.Unstructured) {
	ctx, key := t.Context(), client.ObjectKeyFromObject(widget)
	storedPhase := func() string {
		stored := newWidget(key.Namespace, key.Name)
		must(t, c.Get(ctx, key, stored))
		phase, _, _ := unstructured.NestedString(stored.Object, "status", "phase")
		return phase
	}

	must(t, c.Status().Update(ctx, widget))
	expect.Equal(t, "phase after an Update with the overwritten status", storedPhase(), "")

	setPhase(t, widget, "Ready")
	must(t, c.Status().Update(ctx, widget))
	expect.Equal(t, "phase after Update", storedPhase(), "Ready")

	locked := client.MergeFromWithOptions(widget.DeepCopy(), client.MergeFromWithOptimisticLock{})
	setPhase(t, widget, "Done")
	must(t, c.Status().Patch(ctx, widget, locked))
	expect.Equal(t, "phase after Patch", storedPhase(), "Done")

	metadata := kindForm{form: apiutil.Metadata, kind: widgetKind}.object(key.Namespace, key.Name)
	patch := client.RawPatch(types.MergePatchType, []byte(`{"status":{"phase":"Meta"}}`))
	must(t, c.Status().Patch(ctx, metadata, patch))
	expect.Equal(t, "phase after a Patch of a metadata object", storedPhase(), "Meta")
}

func setPhase(t *testing.T, widget *unstructured.Unstructured, phase string) {
	t.Helper()
	must(t, unstructured.SetNestedField(widget.Object, phase, "status", "phase"))
}
