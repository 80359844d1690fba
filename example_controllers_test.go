// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package wherry_test

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// objectStore stands for a system outside the cluster.
type objectStore map[types.UID]bool

func (s objectStore) Ensure(uid types.UID) error { s[uid] = true; return nil }
func (s objectStore) Delete(uid types.UID) error { delete(s, uid); return nil }

func Example_finalizer() {
	const name = "example.com/bucket"
	ctx, buckets := context.Background(), objectStore{}
	c, err := client.New(servertest.New().Config(), client.Options{})
	if err != nil {
		panic(err)
	}
	apiReader := c // mgr.GetAPIReader()
	keepBucket := func(obj *corev1.ConfigMap) error {
		if obj.DeletionTimestamp.IsZero() {
			// The finalizer comes first, so that nothing is left if the operator stops in between.
			if err := client.AddFinalizer(ctx, c, apiReader, obj, name); err != nil {
				return err
			}
			return buckets.Ensure(obj.UID)
		}
		// This can run several times, so a bucket that is gone is no error.
		if err := buckets.Delete(obj.UID); err != nil {
			return err
		}
		return client.IgnoreNotFound(client.RemoveFinalizer(ctx, c, apiReader, obj, name))
	}

	obj := &corev1.ConfigMap{Namespace: "default", Name: "photos"}
	key := client.ObjectKeyFromObject(obj)
	fmt.Println(c.Create(ctx, obj), keepBucket(obj), len(buckets))
	fmt.Println(c.Delete(ctx, obj), c.Get(ctx, key, obj), keepBucket(obj), len(buckets))
	fmt.Println(c.Get(ctx, key, obj))
	// Output:
	// <nil> <nil> 1
	// <nil> <nil> <nil> 0
	// configmaps "photos" not found
}

func watchSettings(ctx context.Context, mgr ctrl.Manager, r reconcile.Func) error {
	indexer := mgr.GetFieldIndexer()
	err := indexer.IndexField(ctx, &corev1.Pod{}, "settings", func(pod client.Object) []string {
		return []string{pod.GetAnnotations()["example.com/settings"]}
	})
	if err != nil {
		return err
	}
	users := func(ctx context.Context, settings client.Object) (requests []ctrl.Request) {
		var pods corev1.PodList
		err := mgr.GetClient().List(ctx, &pods, client.InNamespace(settings.GetNamespace()),
			client.MatchingFields{"settings": settings.GetName()}, client.SkipUnreadable)
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Cannot find the users of a ConfigMap")
		}
		for _, pod := range pods.Items {
			requests = append(requests, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(&pod)})
		}
		return requests
	}
	return ctrl.NewControllerManagedBy(mgr).For(&corev1.Pod{}).
		Watches(&corev1.ConfigMap{}, handler.EnqueueRequestsFromMapFunc(users)).
		Complete(r)
}

// A pod is reconciled again when the ConfigMap that it names appears.
func Example_referencedObject() {
	server, options := servertest.New(), ctrl.Options{Logger: logr.Discard()}
	server.Put(&corev1.Pod{Namespace: "default", Name: "web", Annotations: map[string]string{"example.com/settings": "colours"}})
	options.Metrics.BindAddress = "0"
	mgr, err := ctrl.NewManager(server.Config(), options)
	if err != nil {
		panic(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	err = watchSettings(ctx, mgr, func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		settings := &corev1.ConfigMap{Namespace: "default", Name: "colours"}
		err := mgr.GetClient().Get(ctx, client.ObjectKeyFromObject(settings), settings)
		if fmt.Println(req.Name, err); err == nil {
			stop()
		} else {
			server.Put(settings) // as a user would
		}
		return ctrl.Result{}, client.IgnoreNotFound(err)
	})
	fmt.Println(err, mgr.Start(ctx))
	// Output:
	// web ConfigMap "colours" not found
	// web <nil>
	// <nil> <nil>
}
