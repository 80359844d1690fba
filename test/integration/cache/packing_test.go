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
)

// TestPackedObjects checks that cached reads of packed objects return what the server has, in every form, after the first list and
// after events.
func TestPackedObjects(t *testing.T) {
	ns := namespace(t)
	all := shapes(configMapKind, widgetKind)
	made := func(s shape, name string) client.Object { // metadata cannot be created without an object
		return shape{s.kind, apiutil.Unstructured}.object(ns, name+s.form.String(), "app", "web")
	}
	c := newCluster(t, config, func(o *cluster.Options) { o.Cache.DefaultPacked = new(true) })
	for _, s := range all {
		must(t, live.Create(t.Context(), made(s, "listed-")))
	}
	begin(t, c)
	for _, s := range all {
		must(t, c.GetClient().Create(t.Context(), made(s, "new-")))
		for _, name := range []string{"listed-", "new-"} {
			got, want := s.object("", ""), s.object("", "")
			key := client.ObjectKey{Namespace: ns, Name: name + s.form.String()}
			must(t, c.GetClient().Get(t.Context(), key, got), live.Get(t.Context(), key, want))
			want.GetObjectKind().SetGroupVersionKind(s.kind)
			if !equality.Semantic.DeepEqual(got, want) || len(got.GetManagedFields()) == 0 {
				t.Errorf("%s %s: cached %+v, want %+v", s, key.Name, got, want)
			}
		}
	}
}

// TestUpdateWithoutManagedFields checks that an update does not remove the managedFields on the server if the cache does not
// contain them.
func TestUpdateWithoutManagedFields(t *testing.T) {
	ns := namespace(t)
	must(t, live.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "m"}, Data: map[string]string{"k": "1"}}, client.FieldOwner("first")))
	c := start(t, config, func(o *cluster.Options) { o.Cache.DefaultTransform = cache.TransformStripManagedFields() })
	key, cm := client.ObjectKey{Namespace: ns, Name: "m"}, &corev1.ConfigMap{}
	must(t, c.GetClient().Get(t.Context(), key, cm))
	if len(cm.ManagedFields) > 0 {
		t.Errorf("the cache holds managedFields: %v", cm.ManagedFields)
	}
	cm.Data["other"] = "2"
	must(t, c.GetClient().Update(t.Context(), cm, client.FieldOwner("second")), live.Get(t.Context(), key, cm))
	var managers []string
	for _, entry := range cm.ManagedFields {
		managers = append(managers, entry.Manager)
	}
	if len(managers) != 2 || managers[0] != "first" {
		t.Errorf("after the update fields are managed by %q, want first and second", managers)
	}
}
