// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	appsac "k8s.io/client-go/applyconfigurations/apps/v1"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Apply works for typed and unstructured configurations, and fills them with the server's response.
func TestServerSideApply(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{FieldOwner: "one"})
	ns, ctx := createNamespace(t, c), t.Context()

	t.Run("conflict", func(t *testing.T) { testApplyConflict(t, c, ns) })
	t.Run("status", func(t *testing.T) { testApplyStatus(t, c, ns) })

	t.Run("needs a field owner", func(t *testing.T) {
		withoutOwner := newClient(t, client.Options{})
		must(t, client.WithFieldOwner(withoutOwner, "three").Apply(ctx, corev1ac.ConfigMap("y", ns)))

		err := withoutOwner.Apply(ctx, corev1ac.ConfigMap("z", ns))
		expect.Contains(t, "error without an owner", fmt.Sprint(err), "FieldOwner")
	})

	t.Run("is always validated strictly", func(t *testing.T) {
		widget := widgetWithUnknownField(ns, "u")
		if err := c.Apply(ctx, client.ApplyConfigurationFromUnstructured(widget)); err == nil {
			t.Error("an unknown field was accepted, want an error")
		}
	})

	t.Run("with Patch", func(t *testing.T) {
		cm := &corev1.ConfigMap{
			TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
			ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "old"},
		}
		must(t, c.Patch(ctx, cm, client.Apply, client.FieldOwner("one"), client.ForceOwnership))
		expect.Equal(t, "the object has a UID", cm.UID != "", true)
	})
}

// A second field manager can only change a field with ForceOwnership.
func testApplyConflict(t *testing.T, c client.Client, ns string) {
	ctx, secondOwner := t.Context(), client.FieldOwner("two")
	withValue := func(value string) *corev1ac.ConfigMapApplyConfiguration {
		return corev1ac.ConfigMap("x", ns).WithData(map[string]string{"a": value})
	}
	first := withValue("1")
	must(t, c.Apply(ctx, first))
	if first.UID == nil || first.ResourceVersion == nil {
		t.Errorf("the configuration does not contain the response: %v", first)
	}

	err := c.Apply(ctx, withValue("2"), secondOwner)
	expectReason(t, "without force", err, metav1.StatusReasonConflict)
	expect.Contains(t, "the conflict", fmt.Sprint(err), ".data.a")
	if !apierrors.HasStatusCause(err, metav1.CauseTypeFieldManagerConflict) {
		t.Errorf("without force: got %v, want the cause FieldManagerConflict", err)
	}

	must(t, c.Apply(ctx, withValue("2"), secondOwner, client.ForceOwnership, client.DryRunAll))
	forced := withValue("2")
	must(t, c.Apply(ctx, forced, secondOwner, client.ForceOwnership))
	expect.Equal(t, "value in the response", forced.Data["a"], "2")

	stored := &corev1.ConfigMap{}
	must(t, c.Get(ctx, client.ObjectKey{Namespace: ns, Name: "x"}, stored))
	expect.Equal(t, "stored value", stored.Data["a"], "2")
}

func testApplyStatus(t *testing.T, c client.Client, ns string) {
	ctx, widget := t.Context(), newWidget(ns, "w")
	must(t, c.Apply(ctx, client.ApplyConfigurationFromUnstructured(widget)))
	expect.Equal(t, "the Widget has a UID", widget.GetUID() != "", true)

	status := newUnstructured(widgetKind, ns, "w")
	status.Object["status"] = map[string]any{"phase": "Ready"}
	must(t, c.Status().Apply(ctx, client.ApplyConfigurationFromUnstructured(status), client.ForceOwnership))
	expect.Equal(t, "phase in the response", nestedField(status, "status", "phase"), "Ready")
	expect.Equal(t, "UID in the response", status.GetUID(), widget.GetUID())

	must(t, c.Create(ctx, newDeployment(ns, "d")))
	typed := appsac.Deployment("d", ns).WithStatus(appsac.DeploymentStatus().WithObservedGeneration(1))
	must(t, c.Status().Apply(ctx, typed))
	expect.Equal(t, "observedGeneration in the response", *typed.Status.ObservedGeneration, 1)
}

// A strategic merge patch merges lists by key, so it keeps a container that another client has
// added. With a lock, it fails instead.
func TestStrategicMerge(t *testing.T) {
	t.Parallel()
	c, ctx := newClient(t, client.Options{}), t.Context()
	original := newDeployment(createNamespace(t, c), "d")
	must(t, c.Create(ctx, original))
	withContainer := func(name string) *appsv1.Deployment {
		d := original.DeepCopy()
		pod := &d.Spec.Template.Spec
		pod.Containers = append(pod.Containers, corev1.Container{Name: name, Image: "i"})
		return d
	}
	must(t, c.Update(ctx, withContainer("theirs")))

	mine := withContainer("mine")
	must(t, c.Patch(ctx, mine, client.StrategicMergeFrom(original)))
	expect.Equal(t, "containers after the patch", len(mine.Spec.Template.Spec.Containers), 3)

	err := c.Patch(ctx, mine, client.StrategicMergeFrom(original, client.MergeFromWithOptimisticLock{}))
	expectReason(t, "with a lock", err, metav1.StatusReasonConflict)
}

func widgetWithUnknownField(ns, name string) *unstructured.Unstructured {
	widget := newWidget(ns, name)
	widget.Object["spec"].(map[string]any)["unknown"] = "field"
	return widget
}

// Field validation can be set for a call or for a client. The option of the call wins.
func TestFieldValidation(t *testing.T) {
	t.Parallel()
	const strict, ignore = metav1.FieldValidationStrict, metav1.FieldValidationIgnore
	c := newClient(t, client.Options{})
	ns, ctx := createNamespace(t, c), t.Context()

	err := c.Create(ctx, widgetWithUnknownField(ns, "a"), client.FieldValidation(strict))
	expectReason(t, "Strict for the call", err, metav1.StatusReasonBadRequest)

	wrapped := client.WithFieldValidation(c, strict)
	err = wrapped.Create(ctx, widgetWithUnknownField(ns, "b"), client.FieldValidation(ignore))
	expect.ErrorIs(t, "Strict for the client, Ignore for the call", err, nil)

	strictClient := newClient(t, client.Options{FieldValidation: strict})
	err = strictClient.Create(ctx, widgetWithUnknownField(ns, "c"))
	expectReason(t, "Strict in the client's options", err, metav1.StatusReasonBadRequest)
}
