// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/sharding"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/internal/tracking"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// These tests cover TrackReads with a cache that holds only part of the cluster. The controller
// reconciles the Pod ns/a, and f.getSecret reads the Secret ns/s. A "live" read bypasses the cache.

// emptyShardBy returns a shard that has all Pods, and practically no other objects.
func emptyShardBy(field string) func(schema.GroupVersionKind, bool) (sharding.Selector, error) {
	return func(kind schema.GroupVersionKind, _ bool) (sharding.Selector, error) {
		if kind.Kind == "Pod" {
			return nil, nil
		}
		return sharding.NewSelector(sharding.ShardRangeRequirement{
			Key: field, Start: "0x0000000000000000", End: "0x0000000000000001",
		}), nil
	}
}

func labeledNamespace(name string, set labels.Set) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: set}}
}

// Live reads are tracked by a separate informer, which ignores the cache's label selector. The
// program's own metadata informer must keep both the selector and the annotations.
func TestLiveReadsBesideTheProgramsMetadata(t *testing.T) {
	selected := labels.Set{"own": "yes"}
	options := uncachedSecrets()
	options.Cache.ByObject = map[client.Object]cache.ByObject{
		&corev1.Secret{}: {Label: labels.SelectorFromSet(selected)},
	}
	withFixture(t, options, func(f *fixture) {
		annotated := labeledSecret("annotated", "1", selected)
		annotated.Annotations = map[string]string{"note": "kept"}
		f.server.Put(annotated)
		f.startTracking(f.getSecret)
		f.wantReconciled("at the start", "a")

		f.server.Put(secret("s", "1"))
		f.wantReconciled("after the Secret is created without the label", "a")

		list := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "SecretList"}}
		f.must(f.mgr.GetCache().List(f.Context(), list))
		if len(list.Items) != 1 {
			f.Fatalf("the cache has %+v, want only the Secret with the label", list.Items)
		}
		expect.Equal(f, "cached annotation", list.Items[0].Annotations["note"], "kept")
	})
}

// A live read of namespaces that the cache cannot watch fails, rather than going untracked.
func TestOutsideTheCache(t *testing.T) {
	oneNamespace := uncachedSecrets()
	oneNamespace.Cache.DefaultNamespaces = map[string]cache.Config{"ns": {}}
	sharded := uncachedSecrets()
	sharded.Cache.Shard = emptyShardBy("object.metadata.namespace")
	tests := map[string]struct {
		options         manager.Options
		listIn, wantErr string
	}{
		"one namespace, list another": {options: oneNamespace, listIn: "other", wantErr: "unknown namespace"},
		"one namespace, list all":     {options: oneNamespace, listIn: "", wantErr: "all namespaces"},
		"one shard, list another":     {options: sharded, listIn: "other", wantErr: "another shard"},
		"one shard, list all":         {options: sharded, listIn: "", wantErr: "all namespaces"},
	}
	for name, test := range tests {
		withFixture(t, test.options, func(f *fixture) {
			f.startTracking(f.listSecrets(client.InNamespace(test.listIn)))
			f.wantReconciled(name, "a")

			expect.Contains(f, name, fmt.Sprint(f.lastReadErr), "TrackReads cannot watch Secret")
			expect.Contains(f, name, fmt.Sprint(f.lastReadErr), test.wantErr)
		})
	}
}

// The error for a List in all namespaces advises this ByObject setting, so it must work.
func TestLiveListInAllNamespaces(t *testing.T) {
	options := uncachedSecrets()
	options.Cache.DefaultNamespaces = map[string]cache.Config{"ns": {}}
	options.Cache.ByObject = map[client.Object]cache.ByObject{
		&corev1.Secret{}: {Namespaces: map[string]cache.Config{cache.AllNamespaces: {}}},
	}
	withFixture(t, options, func(f *fixture) {
		f.startTracking(f.listSecrets())
		f.wantReconciled("at the start", "a")

		elsewhere := secret("s", "1")
		elsewhere.Namespace = "other"
		f.server.Put(elsewhere)
		f.wantReconciled("after a Secret is created in another namespace", "a")
	})
}

// If a kind is sharded by UID, a name can belong to any shard, so all of them are tracked.
func TestLiveReadOfKindDividedByUID(t *testing.T) {
	options := uncachedSecrets()
	options.Cache.Shard = emptyShardBy("object.metadata.uid")
	withFixture(t, options, func(f *fixture) {
		f.startTracking(f.getSecret)
		f.wantReconciled("at the start", "a")

		f.server.Put(secret("s", "1"))
		f.wantReconciled("after the Secret is created in another shard", "a")
	})
}

// Reads are tracked each time a namespace joins the cache, and forgotten each time it leaves.
func TestNamespaceSelector(t *testing.T) {
	selected, unselected := labels.Set{"on": "yes"}, labels.Set{"on": "no"}
	for mode, options := range map[string]manager.Options{"cached": {}, "live": uncachedSecrets()} {
		options.Cache.NamespaceSelector = labels.SelectorFromSet(selected)
		withFixture(t, options, func(f *fixture) {
			var countTrackerEntries func() int
			f.startTracking(func(ctx context.Context, req reconcile.Request) error {
				countTrackerEntries = tracking.Size[reconcile.Request](ctx)
				return f.getSecret(ctx, req)
			})

			for _, value := range []string{"1", "2"} {
				f.server.Put(labeledNamespace("ns", selected))
				if got := f.awaitReconciles(); !slices.Contains(got, "a") {
					f.Fatalf("%s: reconciled %q after the namespace joined, want a at least once", mode, got)
				}

				f.server.Put(secret("s", value))
				f.wantReconciled(mode+": after the Secret changes", "a")

				f.server.Put(labeledNamespace("ns", unselected))
				time.Sleep(2 * time.Minute) // The tracker cleans up once a minute.
				expect.Equal(f, mode+": entries after the namespace left", countTrackerEntries(), 0)
			}
		})
	}
}

// A reconcile creates a selected namespace, and reads in it before the cache gets the namespace's
// event. The read must succeed and be tracked.
func TestReadInAJoiningNamespace(t *testing.T) {
	selected := labels.Set{"managed": "yes"}
	options := manager.Options{Cache: cache.Options{NamespaceSelector: labels.SelectorFromSet(selected)}}
	withFixture(t, options, func(f *fixture) {
		f.server.Put(labeledNamespace("ns", selected))
		f.server.Put(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "new", Name: "s"}})
		createNamespaceOnce := sync.OnceValue(func() error {
			f.server.Hold("namespaces") // delays their events until Release
			return f.client.Create(f.Context(), labeledNamespace("new", selected))
		})
		f.startTracking(func(ctx context.Context, _ reconcile.Request) error {
			createErr := createNamespaceOnce()
			getErr := f.client.Get(ctx, client.ObjectKey{Namespace: "new", Name: "s"}, &corev1.Secret{})
			return errors.Join(createErr, getErr)
		})
		f.wantReconciled("at the start", "a")
		f.must(f.lastReadErr)

		f.server.Release("namespaces")
		f.wantReconciled("after the namespace has joined", "a")

		f.server.Remove("secrets", "new", "s")
		f.wantReconciled("after the Secret is deleted", "a")
	})
}
