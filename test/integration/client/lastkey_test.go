// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A sharedMap is a map in an object that several programs write to.
type sharedMap struct {
	object client.Object
	path   []string
}

func sharedMaps() map[string]sharedMap {
	untypedConfigMap := maker{kind: configMaps, form: apiutil.Unstructured}
	widget := maker{kind: widgetKind, form: apiutil.Unstructured}
	return map[string]sharedMap{
		"labels":            {&corev1.ConfigMap{}, []string{"metadata", "labels"}},
		"annotations":       {&corev1.ConfigMap{}, []string{"metadata", "annotations"}},
		"data":              {&corev1.ConfigMap{}, []string{"data"}},
		"binary data":       {&corev1.ConfigMap{}, []string{"binaryData"}},
		"data of a Secret":  {&corev1.Secret{}, []string{"data"}},
		"unstructured data": {untypedConfigMap.object("", ""), []string{"data"}},
		"custom resource":   {widget.object("", ""), []string{"metadata", "labels"}},
		"pod template":      {deployment("", "web"), []string{"spec", "template", "metadata", "annotations"}},
	}
}

// addKey returns a patch that adds a key to the map. The value is valid both as a label and as
// base64.
func (m sharedMap) addKey(t *testing.T, key string) client.Patch {
	t.Helper()
	patch := map[string]any{}
	must(t, unstructured.SetNestedStringMap(patch, map[string]string{key: "abcd"}, m.path...))
	data, err := json.Marshal(patch)
	must(t, err)
	return client.RawPatch(types.MergePatchType, data)
}

// withoutKeys returns a copy of obj that lacks the map, as the JSON of a typed object does once its
// last key has been deleted.
func (m sharedMap) withoutKeys(t *testing.T, obj client.Object) client.Object {
	t.Helper()
	changed := obj.DeepCopyObject().(client.Object)
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(changed)
	must(t, err)
	unstructured.RemoveNestedField(content, m.path...)
	must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(content, changed))
	return changed
}

// keysIn returns the keys of the map, or "no map".
func (m sharedMap) keysIn(t *testing.T, obj client.Object) string {
	t.Helper()
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	must(t, err)
	keys, found, err := unstructured.NestedMap(content, m.path...)
	must(t, err)
	if !found {
		return "no map"
	}
	return fmt.Sprint(slices.Sorted(maps.Keys(keys)))
}

// Removing our last key spares one that somebody has added since our read. If there is none, the
// map is gone, as it is with controller-runtime.
func TestRemovingTheLastKeyOfASharedMap(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	for name, m := range sharedMaps() {
		patches := map[string]func(client.Object) client.Patch{"merge": client.MergeFrom}
		if apiutil.FormOf(m.object) == apiutil.Typed {
			patches["strategic"] = strategicFrom
		}
		for patchName, patchFrom := range patches {
			t.Run(name+"/"+patchName, func(t *testing.T) {
				read := m.object.DeepCopyObject().(client.Object)
				read.SetNamespace(namespace(t, c))
				read.SetName("web")
				must(t, c.Create(t.Context(), read))
				must(t, c.Patch(t.Context(), read, m.addKey(t, "mine")))
				must(t, c.Patch(t.Context(), read.DeepCopyObject().(client.Object), m.addKey(t, "theirs")))

				changed := m.withoutKeys(t, read)
				must(t, c.Patch(t.Context(), changed, patchFrom(read)))
				expect.Equal(t, "keys after a stale read", m.keysIn(t, changed), "[theirs]")

				emptied := m.withoutKeys(t, changed)
				must(t, c.Patch(t.Context(), emptied, patchFrom(changed)))
				expect.Equal(t, "keys after a current read", m.keysIn(t, emptied), "no map")

				// Somebody else has removed the map first.
				late := m.withoutKeys(t, read)
				must(t, c.Patch(t.Context(), late, patchFrom(read)))
				expect.Equal(t, "keys after a second removal", m.keysIn(t, late), "no map")
			})
		}
	}
}

// Tests written for controller-runtime compare the text of a patch.
func TestDataOfAPatchRemovesTheWholeMap(t *testing.T) {
	t.Parallel()
	before := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"mine": "1"}}}

	data, err := client.MergeFrom(before).Data(&corev1.ConfigMap{})

	must(t, err)
	expect.Equal(t, "patch", string(data), `{"metadata":{"labels":null}}`)
}

// Programs pass nil to MergeFrom to send every field.
func TestMergeFromNil(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	key := client.ObjectKey{Namespace: namespace(t, c), Name: "web"}
	must(t, c.Create(t.Context(), deployment(key.Namespace, key.Name)))
	changed := deployment(key.Namespace, key.Name)
	changed.Labels = map[string]string{"mine": "1"}

	must(t, c.Patch(t.Context(), changed, client.MergeFrom(nil)))

	var stored appsv1.Deployment
	must(t, c.Get(t.Context(), key, &stored))
	expect.Equal(t, "labels", stored.Labels, map[string]string{"mine": "1"})
}

// In the spec of a custom resource, an empty map would be stored, and could mean something else
// than a missing one. So a map there is removed as a whole, even if it is named like a shared one.
func TestMapInASpecIsRemovedAsAWhole(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	m := sharedMap{path: []string{"spec", "extra", "labels"}}
	read := maker{kind: widgetKind, form: apiutil.Unstructured}.object(namespace(t, c), "web")
	must(t, c.Create(t.Context(), read))
	must(t, c.Patch(t.Context(), read, m.addKey(t, "mine")))

	changed := m.withoutKeys(t, read)
	must(t, c.Patch(t.Context(), changed, client.MergeFrom(read)))

	expect.Equal(t, "keys", m.keysIn(t, changed), "no map")
}

// Naming the keys keeps an optimistic lock, and also applies to a patch of the status, through which
// built-in kinds accept annotations.
func TestRemovingTheLastKeyWithALockOrThroughTheStatus(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	m := sharedMap{path: []string{"metadata", "annotations"}}
	read := deployment(namespace(t, c), "web")
	must(t, c.Create(t.Context(), read))
	must(t, c.Patch(t.Context(), read, m.addKey(t, "mine")))
	must(t, c.Patch(t.Context(), read.DeepCopy(), m.addKey(t, "theirs")))

	locked := client.MergeFromWithOptions(read, client.MergeFromWithOptimisticLock{})
	if err := c.Patch(t.Context(), m.withoutKeys(t, read), locked); !apierrors.IsConflict(err) {
		t.Errorf("patch with a stale lock: got %v, want a conflict", err)
	}

	changed := m.withoutKeys(t, read)
	must(t, c.Status().Patch(t.Context(), changed, client.MergeFrom(read)))
	expect.Equal(t, "keys after a patch of the status", m.keysIn(t, changed), "[theirs]")
}
