// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// With DefaultPacked, the cache stores objects in encoded form. Reads must still return exactly
// what the server has, both for objects of the initial list and for later ones.
func TestPackedObjects(t *testing.T) {
	ns, ctx := createNamespace(t), t.Context()
	forms := allFormsOf(configMapKind, widgetKind)
	// Each form gets objects of its own. They are unstructured, because metadata cannot be created.
	objectFor := func(k kindForm, prefix string) client.Object {
		return kindForm{k.kind, apiutil.Unstructured}.object(ns, prefix+k.form.String(), "app", "web")
	}
	cl := newCluster(t, config, func(o *cluster.Options) { o.Cache.DefaultPacked = new(true) })
	for _, form := range forms {
		must(t, live.Create(ctx, objectFor(form, "listed-")))
	}
	runCluster(t, cl)

	for _, form := range forms {
		must(t, cl.GetClient().Create(ctx, objectFor(form, "new-")))

		for _, prefix := range []string{"listed-", "new-"} {
			key := client.ObjectKeyFromObject(objectFor(form, prefix))
			got, want := form.empty(), form.empty()
			must(t, cl.GetClient().Get(ctx, key, got))
			must(t, live.Get(ctx, key, want))

			want.GetObjectKind().SetGroupVersionKind(form.kind) // a live typed read omits the kind
			if !equality.Semantic.DeepEqual(got, want) {
				t.Errorf("%s %s: cached %+v, want %+v", form, key.Name, got, want)
			}
			if len(got.GetManagedFields()) == 0 {
				t.Errorf("%s %s: the cached object has no managedFields", form, key.Name)
			}
		}
	}
}

// TestUpdateWithoutManagedFields checks that an update does not remove the managedFields on the
// server if the cache does not contain them.
func TestUpdateWithoutManagedFields(t *testing.T) {
	ns := createNamespace(t)
	created := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "m"},
		Data:       map[string]string{"k": "1"},
	}
	must(t, live.Create(t.Context(), created, client.FieldOwner("first")))
	c := startCluster(t, config, func(o *cluster.Options) {
		o.Cache.DefaultTransform = cache.TransformStripManagedFields()
	})

	key, cm := client.ObjectKey{Namespace: ns, Name: "m"}, &corev1.ConfigMap{}
	must(t, c.GetClient().Get(t.Context(), key, cm))
	if len(cm.ManagedFields) > 0 {
		t.Errorf("the cache holds managedFields: %v", cm.ManagedFields)
	}

	cm.Data["other"] = "2"
	must(t, c.GetClient().Update(t.Context(), cm, client.FieldOwner("second")))

	must(t, live.Get(t.Context(), key, cm))
	var managers []string
	for _, entry := range cm.ManagedFields {
		managers = append(managers, entry.Manager)
	}
	expect.Equal(t, "field managers after the update", managers, []string{"first", "second"})
}
