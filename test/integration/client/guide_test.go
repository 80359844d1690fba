// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	appsac "k8s.io/client-go/applyconfigurations/apps/v1"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"
	metav1ac "k8s.io/client-go/applyconfigurations/meta/v1"
	"k8s.io/client-go/util/csaupgrade"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// These tests check the code and the statements of docs/patching.md. The first four functions hold
// the code that it recommends.

func markSeen(ctx context.Context, c client.Client, key client.ObjectKey) error {
	cm := &corev1.ConfigMap{}
	if err := c.Get(ctx, key, cm); err != nil {
		return client.IgnoreNotFound(err)
	}
	before := cm.DeepCopy()
	metav1.SetMetaDataLabel(&cm.ObjectMeta, "seen", "yes")
	if reflect.DeepEqual(before, cm) {
		return nil
	}
	return c.Patch(ctx, cm, client.MergeFrom(before))
}

func applySettings(
	ctx context.Context, c client.Client, key client.ObjectKey, data map[string]string,
) error {
	settings := corev1ac.ConfigMap(key.Name, key.Namespace).WithData(data)
	return c.Apply(ctx, settings, client.FieldOwner("my-operator"), client.ForceOwnership)
}

func checkOwner(ctx context.Context, c client.Reader, key client.ObjectKey, owner client.Object) error {
	existing := &corev1.ConfigMap{}
	if err := c.Get(ctx, key, existing); err != nil {
		return client.IgnoreNotFound(err)
	}
	if !metav1.IsControlledBy(existing, owner) {
		return fmt.Errorf("ConfigMap %s exists and does not belong to %s", key, owner.GetName())
	}
	return nil
}

func moveToApply(ctx context.Context, c client.Client, obj client.Object) error {
	patch, err := csaupgrade.UpgradeManagedFieldsPatch(obj, sets.New("manager"), "my-operator")
	if err != nil || patch == nil {
		return err
	}
	return c.Patch(ctx, obj, client.RawPatch(types.JSONPatchType, patch))
}

// guideFixture is a ConfigMap that the field manager "manager" has created with the keys a and b.
type guideFixture struct {
	*testing.T
	c   client.Client
	key client.ObjectKey
}

func newGuideFixture(t *testing.T) guideFixture {
	c := newClient(t, client.Options{FieldOwner: "manager"})
	f := guideFixture{t, c, client.ObjectKey{Namespace: namespace(t, c), Name: "settings"}}
	f.must(c.Create(t.Context(), &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.key.Namespace, Name: f.key.Name},
		Data:       map[string]string{"a": "1", "b": "1"},
	}))
	return f
}

func (f guideFixture) must(err error) {
	f.Helper()
	harness.Must(f.T, err)
}

// stored reads the ConfigMap from the server.
func (f guideFixture) stored() *corev1.ConfigMap {
	f.Helper()
	cm := &corev1.ConfigMap{}
	f.must(f.c.Get(f.Context(), f.key, cm))
	return cm
}

func (f guideFixture) wantData(want map[string]string) {
	f.Helper()
	if got := f.stored().Data; !maps.Equal(got, want) {
		f.Errorf("the data is %v, want %v", got, want)
	}
}

// markSeen sets its label, and can be repeated.
func TestGuideChangeAField(t *testing.T) {
	t.Parallel()
	f := newGuideFixture(t)
	for range 2 {
		f.must(markSeen(t.Context(), f.c, f.key))
		expect.Equal(t, "labels", f.stored().Labels, map[string]string{"seen": "yes"})
	}
}

// An apply does not remove fields that were written with Create or Update, until moveToApply has
// transferred their ownership.
func TestGuideFromUpdateToApply(t *testing.T) {
	t.Parallel()
	f, ctx, onlyA := newGuideFixture(t), t.Context(), map[string]string{"a": "1"}

	// The key b stays, although the apply omits it.
	f.must(applySettings(ctx, f.c, f.key, onlyA))
	f.wantData(map[string]string{"a": "1", "b": "1"})

	// Even an empty apply under the old manager's name removes nothing.
	f.must(f.c.Apply(ctx, corev1ac.ConfigMap(f.key.Name, f.key.Namespace), client.ForceOwnership))
	f.wantData(map[string]string{"a": "1", "b": "1"})

	// moveToApply fails if somebody has written since the read.
	f = newGuideFixture(t)
	stale := f.stored()
	addC := client.RawPatch(types.MergePatchType, []byte(`{"data":{"c":"1"}}`))
	must(t, f.c.Patch(ctx, f.stored(), addC, client.FieldOwner("other")))
	expectReason(t, "with an old version", moveToApply(ctx, f.c, stale), metav1.StatusReasonConflict)

	// After it, the apply removes b, but not the other manager's c. Both can be repeated.
	for range 2 {
		f.must(moveToApply(ctx, f.c, f.stored()))
		f.must(applySettings(ctx, f.c, f.key, onlyA))
		f.wantData(map[string]string{"a": "1", "c": "1"})
	}
}

// After moveToApply, a field that an apply omits falls back to its default: here, one replica.
func TestGuideMovedFieldsGetTheirDefaults(t *testing.T) {
	t.Parallel()
	f, ctx := newGuideFixture(t), t.Context()
	d := deployment(f.key.Namespace, "d")
	d.Spec.Replicas = new(int32(3))
	f.must(f.c.Create(ctx, d))
	f.must(moveToApply(ctx, f.c, d))

	config, err := appsac.ExtractDeployment(d, "my-operator")
	f.must(err)
	config.Spec.Replicas = nil
	f.must(f.c.Apply(ctx, config, client.FieldOwner("my-operator")))

	if got := *config.Spec.Replicas; got != 1 {
		t.Errorf("%d replicas, want 1", got)
	}
}

// An apply silently takes over an existing object, which is why the guide calls checkOwner first.
func TestGuideApplyAdopts(t *testing.T) {
	t.Parallel()
	f, ctx := newGuideFixture(t), t.Context()

	// The first owner takes the ConfigMap from nobody, and the second from the first.
	for _, name := range []string{"first", "second"} {
		owner := deployment(f.key.Namespace, name)
		f.must(f.c.Create(ctx, owner))
		if checkOwner(ctx, f.c, f.key, owner) == nil {
			t.Errorf("checkOwner accepts %s before the apply, want an error", name)
		}

		ref := metav1ac.OwnerReference().WithAPIVersion("apps/v1").WithKind("Deployment").
			WithName(name).WithUID(owner.UID).WithController(true)
		config := corev1ac.ConfigMap(f.key.Name, f.key.Namespace).
			WithData(map[string]string{"a": name}).
			WithOwnerReferences(ref)
		f.must(f.c.Apply(ctx, config, client.FieldOwner("my-operator"), client.ForceOwnership))

		f.must(checkOwner(ctx, f.c, f.key, owner))
		f.wantData(map[string]string{"a": name, "b": "1"})
	}
}
