// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
)

// These tests check the losses of which docs/patching.md warns, and their remedies.

// annotate sets an annotation of the ConfigMap, and no other field.
func (f guideFixture) annotate(key string) {
	f.Helper()
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"1"}}}`, key)
	f.must(f.c.Patch(f.Context(), f.stored(), client.RawPatch(types.MergePatchType, patch)))
}

func (f guideFixture) wantAnnotations(want string) {
	f.Helper()
	if got := fmt.Sprint(f.stored().Annotations); got != want {
		f.Errorf("the annotations are %s, want %s", got, want)
	}
}

func strategicFrom(before client.Object) client.Patch { return client.StrategicMergeFrom(before) }

func lockedFrom(before client.Object) client.Patch {
	return client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
}

func namingTheKey(client.Object) client.Patch {
	patch := client.RawPatch(types.MergePatchType,
		[]byte(`{"metadata":{"annotations":{"example.com/mine":null}}}`))
	return patch
}

func TestGuideRemoveAKeyWhileSomebodyAddsAnother(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		isLast    bool
		patch     func(before client.Object) client.Patch
		conflicts bool
		want      string
	}{
		{name: "MergeFrom, not the last key", patch: client.MergeFrom, want: "map[old:1 theirs:1]"},
		{name: "MergeFrom", isLast: true, patch: client.MergeFrom, want: "map[]"},
		{name: "StrategicMergeFrom", isLast: true, patch: strategicFrom, want: "map[]"},
		{name: "a lock", isLast: true, patch: lockedFrom, conflicts: true, want: "map[theirs:1]"},
		{name: "RawPatch", isLast: true, patch: namingTheKey, want: "map[theirs:1]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newGuideFixture(t)
			f.annotate("example.com/mine")
			if !c.isLast {
				f.annotate("old")
			}
			remove := func(cm *corev1.ConfigMap) error {
				before := cm.DeepCopy()
				delete(cm.Annotations, "example.com/mine")
				return f.c.Patch(t.Context(), cm, c.patch(before))
			}
			read := f.stored()
			f.annotate("theirs")

			err := remove(read)
			if c.conflicts {
				if !apierrors.IsConflict(err) {
					t.Fatalf("got %v, want a conflict", err)
				}
				err = remove(f.stored()) // as the next reconcile does
			}

			f.must(err)
			f.wantAnnotations(c.want)
		})
	}
}

func TestGuideCreateOrPatchRemovesTheLastKey(t *testing.T) {
	t.Parallel()
	f := newGuideFixture(t)
	f.annotate("example.com/mine")

	cm := f.stored()
	_, err := controllerutil.CreateOrPatch(t.Context(), f.c, cm, func() error {
		f.annotate("theirs")
		delete(cm.Annotations, "example.com/mine")
		return nil
	})

	f.must(err)
	f.wantAnnotations("map[]")
}

func TestGuideNilRemovesAField(t *testing.T) {
	t.Parallel()
	f := newGuideFixture(t)
	cm := &unstructured.Unstructured{}
	cm.SetGroupVersionKind(configMaps)
	f.must(f.c.Get(t.Context(), f.key, cm))
	f.annotate("theirs")

	before := cm.DeepCopy()
	f.must(unstructured.SetNestedField(cm.Object, nil, "metadata", "annotations"))
	f.must(unstructured.SetNestedField(cm.Object, nil, "data", "a"))
	f.must(f.c.Patch(t.Context(), cm, client.MergeFrom(before)))

	f.wantData(map[string]string{"b": "1"})
	f.wantAnnotations("map[]")
}

// A listCase is a change of a container. Somebody adds an item to the same list after the read.
type listCase struct {
	name         string
	start        corev1.Container
	mine, theirs func(*corev1.Container)
	hasTheirs    func(*corev1.Container) bool
	isLost       bool
}

func listCases() []listCase {
	tcp, udp := corev1.ContainerPort{ContainerPort: 53, Protocol: "TCP"}, corev1.ContainerPort{ContainerPort: 53, Protocol: "UDP"}
	web := corev1.ContainerPort{ContainerPort: 80, Protocol: "TCP"}
	ports := func(name string, isLost bool, mine func(*corev1.Container), start ...corev1.ContainerPort) listCase {
		return listCase{
			name: name, isLost: isLost, start: corev1.Container{Ports: start}, mine: mine,
			theirs:    func(c *corev1.Container) { c.Ports = append(c.Ports, web) },
			hasTheirs: func(c *corev1.Container) bool { return slices.Contains(c.Ports, web) },
		}
	}
	rename := func(c *corev1.Container) { c.Ports[0].Name = "dns" }
	return []listCase{
		ports("unique keys", false, rename, tcp),
		ports("a repeated key", true, rename, tcp, udp),
		ports("the last item", true, func(c *corev1.Container) { c.Ports = nil }, tcp),
		{
			name: "no keys", isLost: true, start: corev1.Container{Args: []string{"old"}},
			mine:      func(c *corev1.Container) { c.Args = append(c.Args, "mine") },
			theirs:    func(c *corev1.Container) { c.Args = append(c.Args, "theirs") },
			hasTheirs: func(c *corev1.Container) bool { return slices.Contains(c.Args, "theirs") },
		},
	}
}

func TestGuideStrategicPatchWhileSomebodyAddsAnItem(t *testing.T) {
	t.Parallel()
	for _, c := range listCases() {
		t.Run(c.name, func(t *testing.T) {
			f, ctx := newGuideFixture(t), t.Context()
			c.start.Name, c.start.Image = "main", "main"
			before := &corev1.PodTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: f.key.Namespace, Name: "p"}}
			before.Template.Spec.Containers = []corev1.Container{c.start}
			f.must(f.c.Create(ctx, before))
			mine, theirs := before.DeepCopy(), before.DeepCopy()
			c.theirs(&theirs.Template.Spec.Containers[0])
			f.must(f.c.Update(ctx, theirs))
			c.mine(&mine.Template.Spec.Containers[0])

			locked := client.StrategicMergeFrom(before, client.MergeFromWithOptimisticLock{})
			if err := f.c.Patch(ctx, mine.DeepCopy(), locked); !apierrors.IsConflict(err) {
				t.Errorf("with a lock: got %v, want a conflict", err)
			}
			f.must(f.c.Patch(ctx, mine, client.StrategicMergeFrom(before)))

			if stored := &mine.Template.Spec.Containers[0]; c.hasTheirs(stored) == c.isLost {
				t.Errorf("the server has the ports %v and args %v, want their item lost: %t", stored.Ports, stored.Args, c.isLost)
			}
		})
	}
}
