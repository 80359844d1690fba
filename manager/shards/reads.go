// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/sharding"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/extension"
)

type (
	// handlerKey is the context key for the *watch whose event handler is making a read.
	handlerKey struct{}

	// cacheOnlyKey is the context key that makes a Get return NotFound even if another shard has
	// the object.
	cacheOnlyKey struct{}
)

// A dividedKind is the selector that restricts a shard's cache to its own share of a kind's
// objects.
//
// Such a cache can mislead a reconciler, because objects in other shards appear not to exist. The
// cache therefore calls Missed and Listed for the reads that may be affected, so that we can return
// an error or warn the user.
type dividedKind struct {
	sharding.Selector
	part  *part
	gvk   schema.GroupVersionKind
	byUID bool // whether the kind is divided by UID instead of by namespace
}

var _ extension.ShardObserver = (*dividedKind)(nil)

// Missed is called when a Get finds no object in the cache. For a kind that is divided by UID, it
// returns an error if the object is, or might be, in another shard, because NotFound would wrongly
// tell the caller that the object does not exist.
func (k *dividedKind) Missed(ctx context.Context, key client.ObjectKey) error {
	if !k.byUID || ctx.Value(cacheOnlyKey{}) != nil {
		return nil
	}

	others, err := k.part.elsewhere(ctx, k.gvk, key)
	if len(others) > 0 {
		return fmt.Errorf("%s %q is in another shard: read it with the API reader, or move the kind from ByUID to Whole in shards.Options",
			k.gvk.Kind, key.Name)
	}
	return err
}

// Listed is called for each List, and warns the user if the result omits the objects of other
// shards.
//
// There is no warning for a List in an event handler if every shard caches all objects of the
// event's kind. Every shard then receives the event and runs the same List, so together they see
// all objects.
func (k *dividedKind) Listed(ctx context.Context, namespace string) {
	if namespace != "" && !k.byUID {
		return // all objects of a namespace are in the same shard
	}

	if w, inHandler := ctx.Value(handlerKey{}).(*watch); !inHandler {
		// Leave the logging to replica.report, because the caller may hold one of the logger's locks.
		k.part.replica.status.listed.LoadOrStore(k.gvk.Kind, true)
	} else if k.part.layoutOf(w.gvk.GroupKind()).divided {
		w.reportLoss()
	}
}

// elsewhere asks the API server for the objects that match key, and returns the keys of those whose
// UIDs assign them to other shards. An empty key.Name matches all objects in the namespace.
func (p *part) elsewhere(ctx context.Context, gvk schema.GroupVersionKind, key client.ObjectKey) (keys []client.ObjectKey, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	// Use a List even for a single object. The operator may not have the get permission, because a
	// cache requires only list and watch.
	o := &client.ListOptions{Namespace: key.Namespace, Limit: 5000}
	if key.Name != "" {
		client.MatchingFields{metav1.ObjectNameField: key.Name}.ApplyToList(o)
	}

	for {
		var list metav1.PartialObjectMetadataList
		list.SetGroupVersionKind(gvk.GroupVersion().WithKind(gvk.Kind + "List"))
		if err := p.GetAPIReader().List(ctx, &list, o); err != nil {
			return nil, fmt.Errorf("check whether the %s is in another shard: %w", gvk.Kind, err)
		}
		for _, obj := range list.Items {
			if !p.has(byUID, obj.ObjectMeta) {
				keys = append(keys, client.ObjectKeyFromObject(&obj))
			}
		}

		o.Continue = list.Continue
		if o.Continue == "" {
			return keys, nil
		}
	}
}
