// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller/controllerutil"
)

// These tests check what docs/cache.md and Options.DefaultTransform say about writing an object
// that a transform has changed.

// hide is a transform that removes a whole field, a key of a map, and a part of a list's items.
func hide(obj any) (any, error) {
	switch obj := obj.(type) {
	case *corev1.ConfigMap:
		obj.Data = nil
		delete(obj.Annotations, "hidden")
	case *corev1.PodTemplate:
		for i := range obj.Template.Spec.Containers {
			container := &obj.Template.Spec.Containers[i]
			container.Env = nil
			container.Args = slices.DeleteFunc(container.Args, func(arg string) bool { return arg == "hidden" })
		}
	case *Widget:
		obj.Status.Phase = ""
	}
	return obj, nil
}

// transformed creates obj, and returns a cluster whose cache has the transform hide.
func transformed(t *testing.T, obj client.Object) cluster.Cluster {
	t.Helper()
	obj.SetNamespace(namespace(t))
	obj.SetName("large")
	must(t, live.Create(t.Context(), obj))
	return start(t, config, func(o *cluster.Options) { o.Cache.DefaultTransform = hide })
}

// A changeWriter calls change, which changes obj, and then writes obj.
type changeWriter func(ctx context.Context, c client.Client, obj client.Object, change func()) error

func byWholeUpdate(ctx context.Context, c client.Client, obj client.Object, change func()) error {
	change()
	return c.Update(ctx, obj)
}

func byCreateOrUpdate(ctx context.Context, c client.Client, obj client.Object, change func()) error {
	_, err := controllerutil.CreateOrUpdate(ctx, c, obj, func() error { change(); return nil })
	return err
}

func byCreateOrPatch(ctx context.Context, c client.Client, obj client.Object, change func()) error {
	_, err := controllerutil.CreateOrPatch(ctx, c, obj, func() error { change(); return nil })
	return err
}

func byDiff(from func(client.Object, ...client.MergeFromOption) client.Patch, opts ...client.MergeFromOption) changeWriter {
	return func(ctx context.Context, c client.Client, obj client.Object, change func()) error {
		before := obj.DeepCopyObject().(client.Object)
		change()
		return c.Patch(ctx, obj, from(before, opts...))
	}
}

var (
	byMerge       = byDiff(client.MergeFromWithOptions)
	byLockedMerge = byDiff(client.MergeFromWithOptions, client.MergeFromWithOptimisticLock{})
	byStrategic   = byDiff(client.StrategicMergeFrom)
)

// A transformCase is a write, and what the server has afterwards.
type transformCase[T client.Object] struct {
	name          string
	change        func(T)
	write         changeWriter
	fromCache     string // if the object was read from the cache
	fromAPIReader string // if it was read from the server
}

// checkWrites tries each case on a copy of original, with each reader.
func checkWrites[T client.Object](t *testing.T, original T, empty runtime.Object, describe func(T) string, cases []transformCase[T]) {
	for _, c := range cases {
		for reader, want := range map[string]string{"cache": c.fromCache, "API reader": c.fromAPIReader} {
			t.Run(c.name+"/"+reader, func(t *testing.T) {
				created, obj, stored := original.DeepCopyObject().(T), empty.DeepCopyObject().(T), empty.DeepCopyObject().(T)
				cl, ctx := transformed(t, created), t.Context()
				key := client.ObjectKeyFromObject(created)
				from := map[string]client.Reader{"cache": cl.GetClient(), "API reader": cl.GetAPIReader()}[reader]
				must(t, from.Get(ctx, key, obj))

				must(t, c.write(ctx, cl.GetClient(), obj, func() { c.change(obj) }))

				must(t, live.Get(ctx, key, stored))
				if got := describe(stored); got != want {
					t.Errorf("the server has %s, want %s", got, want)
				}
			})
		}
	}
}

func TestWritesOfMapsThatATransformHasChanged(t *testing.T) {
	original := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"hidden": "1", "shown": "1"}},
		Data:       map[string]string{"large": "1"},
	}
	describe := func(cm *corev1.ConfigMap) string { return fmt.Sprint(cm.Labels, cm.Annotations, cm.Data) }
	label := func(cm *corev1.ConfigMap) { metav1.SetMetaDataLabel(&cm.ObjectMeta, "seen", "yes") }
	removeShown := func(cm *corev1.ConfigMap) { delete(cm.Annotations, "shown") }
	addKeys := func(cm *corev1.ConfigMap) {
		cm.Annotations["new"] = "1"
		if cm.Data == nil {
			cm.Data = map[string]string{}
		}
		cm.Data["new"] = "1"
	}
	const (
		labelled  = "map[seen:yes] map[hidden:1 shown:1] map[large:1]"
		erased    = "map[seen:yes] map[shown:1] map[]"
		added     = "map[] map[hidden:1 new:1 shown:1] map[large:1 new:1]"
		removed   = "map[] map[hidden:1] map[large:1]"
		mapIsGone = "map[] map[] map[large:1]"
	)
	checkWrites(t, original, &corev1.ConfigMap{}, describe, []transformCase[*corev1.ConfigMap]{
		{"a label by Update", label, byWholeUpdate, erased, labelled},
		{"a label by CreateOrUpdate, which reads from the cache itself", label, byCreateOrUpdate, erased, erased},
		{"a label by MergeFrom", label, byMerge, labelled, labelled},
		{"a label by CreateOrPatch", label, byCreateOrPatch, labelled, labelled},
		{"new keys by MergeFrom", addKeys, byMerge, added, added},
		{"the last shown key by MergeFrom", removeShown, byMerge, mapIsGone, removed},
		{"the last shown key with a lock", removeShown, byLockedMerge, mapIsGone, removed},
		{"the last shown key by StrategicMergeFrom", removeShown, byStrategic, mapIsGone, removed},
	})
}

func TestWritesOfListsThatATransformHasChanged(t *testing.T) {
	original := &corev1.PodTemplate{}
	original.Template.Spec.Containers = []corev1.Container{
		{Name: "main", Image: "old", Args: []string{"hidden", "shown"}, Env: []corev1.EnvVar{{Name: "LARGE"}}},
	}
	describe := func(p *corev1.PodTemplate) string {
		main := p.Template.Spec.Containers[0]
		return fmt.Sprintf("%s %v env=%d", main.Image, main.Args, len(main.Env))
	}
	label := func(p *corev1.PodTemplate) { metav1.SetMetaDataLabel(&p.ObjectMeta, "seen", "yes") }
	image := func(p *corev1.PodTemplate) { p.Template.Spec.Containers[0].Image = "new" }
	arg := func(p *corev1.PodTemplate) {
		p.Template.Spec.Containers[0].Args = append(p.Template.Spec.Containers[0].Args, "new")
	}
	const (
		unchanged = "old [hidden shown] env=1"
		newImage  = "new [hidden shown] env=1"
		erased    = "new [shown] env=0"
	)
	checkWrites(t, original, &corev1.PodTemplate{}, describe, []transformCase[*corev1.PodTemplate]{
		{"a label by MergeFrom", label, byMerge, unchanged, unchanged},
		{"an item by MergeFrom", image, byMerge, erased, newImage},
		{"an item with a lock", image, byLockedMerge, erased, newImage},
		{"an item by StrategicMergeFrom", image, byStrategic, newImage, newImage},
		{"a list without keys by StrategicMergeFrom", arg, byStrategic, "old [shown new] env=1", "old [hidden shown new] env=1"},
	})
}

func TestStatusUpdateErasesWhatATransformHasRemoved(t *testing.T) {
	widget := &Widget{}
	c, ctx := transformed(t, widget).GetClient(), t.Context()
	key := client.ObjectKeyFromObject(widget)
	widget.Status.Phase = "Running"
	must(t, c.Status().Update(ctx, widget))

	var cached, stored Widget
	must(t, c.Get(ctx, key, &cached))
	must(t, c.Status().Update(ctx, &cached))

	must(t, live.Get(ctx, key, &stored))
	if stored.Status.Phase != "" {
		t.Errorf("the server has the phase %q, want none", stored.Status.Phase)
	}
}

func TestGuidePatchAfterATransform(t *testing.T) {
	created := &corev1.ConfigMap{Data: map[string]string{"large": "1"}}
	c, ctx := transformed(t, created).GetClient(), t.Context()
	key, cm := client.ObjectKeyFromObject(created), &corev1.ConfigMap{}
	must(t, c.Get(ctx, key, cm))

	before := cm.DeepCopy()
	metav1.SetMetaDataLabel(&cm.ObjectMeta, "seen", "yes")
	err := c.Patch(ctx, cm, client.MergeFrom(before))

	var stored corev1.ConfigMap
	must(t, err, live.Get(ctx, key, &stored))
	const want = "map[] map[seen:yes] map[large:1]"
	if got := fmt.Sprint(before.Data, stored.Labels, stored.Data); got != want {
		t.Errorf("the cached data, the stored labels and the stored data are %s, want %s", got, want)
	}
}
