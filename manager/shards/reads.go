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

// Keys of values in the context of a read.
type (
	handlerKey   struct{} // the *watch whose event handler reads
	cacheOnlyKey struct{} // set if NotFound may mean that another shard has the object
)

// dividedKind selects the objects of a kind for the cache of a shard. The cache tells it of reads whose result may differ
// from that without shards.
type dividedKind struct {
	sharding.Selector
	part  *part
	gvk   schema.GroupVersionKind
	byUID bool
}

var _ extension.ShardObserver = (*dividedKind)(nil)

// Missed returns an error if an object that the cache lacks may be in another shard.
func (k *dividedKind) Missed(ctx context.Context, key client.ObjectKey) error {
	if !k.byUID || ctx.Value(cacheOnlyKey{}) != nil {
		return nil
	}
	others, err := k.part.elsewhere(ctx, k.gvk, key)
	if len(others) > 0 {
		return fmt.Errorf("%s %q is in another shard: read it with the API reader, or move the kind from ByUID to Whole in shards.Options", k.gvk.Kind, key.Name)
	}
	return err
}

// Listed logs a List that lacks the objects of other shards, unless each shard makes it for the same event.
func (k *dividedKind) Listed(ctx context.Context, namespace string) {
	if namespace != "" && !k.byUID {
		return
	}
	if w, ok := ctx.Value(handlerKey{}).(*watch); !ok {
		k.part.replica.status.listed.LoadOrStore(k.gvk.Kind, true) // for report: the caller may hold a lock of its logger
	} else if k.part.layoutOf(w.gvk.GroupKind()).divided {
		w.reportLoss()
	}
}

// elsewhere asks the API server which objects with a key are in other shards by their UID. An empty name matches all.
func (p *part) elsewhere(ctx context.Context, gvk schema.GroupVersionKind, key client.ObjectKey) (keys []client.ObjectKey, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	o := &client.ListOptions{Namespace: key.Namespace, Limit: 5000}
	if key.Name != "" { // a List, because the cache needs no permission to get
		client.MatchingFields{metav1.ObjectNameField: key.Name}.ApplyToList(o)
	}
	for {
		var list metav1.PartialObjectMetadataList
		list.SetGroupVersionKind(gvk.GroupVersion().WithKind(gvk.Kind + "List"))
		if err := p.GetAPIReader().List(ctx, &list, o); err != nil {
			return nil, fmt.Errorf("find out whether another shard has the %s: %w", gvk.Kind, err)
		}
		for _, obj := range list.Items {
			if !p.has(byUID, obj.ObjectMeta) {
				keys = append(keys, client.ObjectKeyFromObject(&obj))
			}
		}
		if o.Continue = list.Continue; o.Continue == "" {
			return keys, nil
		}
	}
}
