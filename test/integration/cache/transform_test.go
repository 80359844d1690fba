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
	"github.com/wherry-dev/wherry/internal/expect"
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

// createAndCacheTransformed creates obj, and returns a cluster whose cache has the transform hide.
func createAndCacheTransformed(t *testing.T, obj client.Object) cluster.Cluster {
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

// byDiff returns a writer that sends the change as a patch, which from computes.
func byDiff(
	from func(client.Object, ...client.MergeFromOption) client.Patch, opts ...client.MergeFromOption,
) changeWriter {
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
	name           string
	change         func(T)
	write          changeWriter
	wantFromCache  string // if the object was read from the cache
	wantFromServer string // if it was read from the server
}

// checkWrites tries each case on a copy of original, with each reader.
func checkWrites[T client.Object](
	t *testing.T, original T, empty runtime.Object, describe func(T) string, cases []transformCase[T],
) {
	for _, c := range cases {
		for reader, want := range map[string]string{"cache": c.wantFromCache, "API reader": c.wantFromServer} {
			t.Run(c.name+"/"+reader, func(t *testing.T) {
				created := original.DeepCopyObject().(T)
				obj, stored := empty.DeepCopyObject().(T), empty.DeepCopyObject().(T)
				cl, ctx := createAndCacheTransformed(t, created), t.Context()
				key := client.ObjectKeyFromObject(created)
				from := cl.GetAPIReader()
				if reader == "cache" {
					from = cl.GetClient()
				}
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

// An Update of a cached object erases what the transform has hidden. A patch keeps it, even if it
// removes the last visible annotation.
func TestWritesOfMapsThatATransformHasChanged(t *testing.T) {
	original := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"hidden": "1", "shown": "1"}},
		Data:       map[string]string{"large": "1"},
	}
	describe := func(cm *corev1.ConfigMap) string { return fmt.Sprint(cm.Labels, cm.Annotations, cm.Data) }
	addLabel := func(cm *corev1.ConfigMap) { metav1.SetMetaDataLabel(&cm.ObjectMeta, "seen", "yes") }
	removeShown := func(cm *corev1.ConfigMap) { delete(cm.Annotations, "shown") }
	addKeys := func(cm *corev1.ConfigMap) {
		cm.Annotations["new"] = "1"
		if cm.Data == nil {
			cm.Data = map[string]string{}
		}
		cm.Data["new"] = "1"
	}

	// The labels, annotations and data on the server.
	const (
		labelled = "map[seen:yes] map[hidden:1 shown:1] map[large:1]"
		erased   = "map[seen:yes] map[shown:1] map[]"
		added    = "map[] map[hidden:1 new:1 shown:1] map[large:1 new:1]"
		removed  = "map[] map[hidden:1] map[large:1]"
	)
	checkWrites(t, original, &corev1.ConfigMap{}, describe, []transformCase[*corev1.ConfigMap]{
		{
			name:           "a label by Update",
			change:         addLabel,
			write:          byWholeUpdate,
			wantFromCache:  erased,
			wantFromServer: labelled,
		},
		{
			name:           "a label by CreateOrUpdate, which reads from the cache itself",
			change:         addLabel,
			write:          byCreateOrUpdate,
			wantFromCache:  erased,
			wantFromServer: erased,
		},
		{
			name:           "a label by MergeFrom",
			change:         addLabel,
			write:          byMerge,
			wantFromCache:  labelled,
			wantFromServer: labelled,
		},
		{
			name:           "a label by CreateOrPatch",
			change:         addLabel,
			write:          byCreateOrPatch,
			wantFromCache:  labelled,
			wantFromServer: labelled,
		},
		{
			name:           "new keys by MergeFrom",
			change:         addKeys,
			write:          byMerge,
			wantFromCache:  added,
			wantFromServer: added,
		},
		{
			name:           "the last shown key by MergeFrom",
			change:         removeShown,
			write:          byMerge,
			wantFromCache:  removed,
			wantFromServer: removed,
		},
		{
			name:           "the last shown key with a lock",
			change:         removeShown,
			write:          byLockedMerge,
			wantFromCache:  removed,
			wantFromServer: removed,
		},
		{
			name:           "the last shown key by StrategicMergeFrom",
			change:         removeShown,
			write:          byStrategic,
			wantFromCache:  removed,
			wantFromServer: removed,
		},
	})
}

// A merge patch replaces a changed list as a whole, and erases what the transform has hidden in it.
// A strategic merge patch does that only to lists without merge keys.
func TestWritesOfListsThatATransformHasChanged(t *testing.T) {
	original := &corev1.PodTemplate{}
	original.Template.Spec.Containers = []corev1.Container{
		{Name: "main", Image: "old", Args: []string{"hidden", "shown"}, Env: []corev1.EnvVar{{Name: "LARGE"}}},
	}
	describe := func(p *corev1.PodTemplate) string {
		main := p.Template.Spec.Containers[0]
		return fmt.Sprintf("%s %v env=%d", main.Image, main.Args, len(main.Env))
	}
	addLabel := func(p *corev1.PodTemplate) { metav1.SetMetaDataLabel(&p.ObjectMeta, "seen", "yes") }
	changeImage := func(p *corev1.PodTemplate) { p.Template.Spec.Containers[0].Image = "new" }
	arg := func(p *corev1.PodTemplate) {
		p.Template.Spec.Containers[0].Args = append(p.Template.Spec.Containers[0].Args, "new")
	}

	// The container's image, arguments and number of variables on the server.
	const (
		unchanged = "old [hidden shown] env=1"
		newImage  = "new [hidden shown] env=1"
		erased    = "new [shown] env=0"
	)
	checkWrites(t, original, &corev1.PodTemplate{}, describe, []transformCase[*corev1.PodTemplate]{
		{
			name:           "a label by MergeFrom",
			change:         addLabel,
			write:          byMerge,
			wantFromCache:  unchanged,
			wantFromServer: unchanged,
		},
		{
			name:           "an item by MergeFrom",
			change:         changeImage,
			write:          byMerge,
			wantFromCache:  erased,
			wantFromServer: newImage,
		},
		{
			name:           "an item with a lock",
			change:         changeImage,
			write:          byLockedMerge,
			wantFromCache:  erased,
			wantFromServer: newImage,
		},
		{
			name:           "an item by StrategicMergeFrom",
			change:         changeImage,
			write:          byStrategic,
			wantFromCache:  newImage,
			wantFromServer: newImage,
		},
		{
			name:           "a list without keys by StrategicMergeFrom",
			change:         arg,
			write:          byStrategic,
			wantFromCache:  "old [shown new] env=1",
			wantFromServer: "old [hidden shown new] env=1",
		},
	})
}

// A status update sends the whole status, so it erases the phase that the cached copy lacks.
func TestStatusUpdateErasesWhatATransformHasRemoved(t *testing.T) {
	widget := &Widget{}
	c, ctx := createAndCacheTransformed(t, widget).GetClient(), t.Context()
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

// The patch that docs/cache.md recommends keeps the data that the cache does not have.
func TestGuidePatchAfterATransform(t *testing.T) {
	created := &corev1.ConfigMap{Data: map[string]string{"large": "1"}}
	c, ctx := createAndCacheTransformed(t, created).GetClient(), t.Context()
	key, cm := client.ObjectKeyFromObject(created), &corev1.ConfigMap{}
	must(t, c.Get(ctx, key, cm))

	before := cm.DeepCopy()
	metav1.SetMetaDataLabel(&cm.ObjectMeta, "seen", "yes")
	err := c.Patch(ctx, cm, client.MergeFrom(before))

	var stored corev1.ConfigMap
	must(t, err, live.Get(ctx, key, &stored))
	expect.Equal(t, "number of cached keys", len(before.Data), 0)
	expect.Equal(t, "stored labels", stored.Labels, map[string]string{"seen": "yes"})
	expect.Equal(t, "stored data", stored.Data, map[string]string{"large": "1"})
}
