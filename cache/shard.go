// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"cmp"
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/sharding"

	"github.com/wherry-dev/wherry/client"
)

// hashedNamespace is the key of selectors that divide objects by namespace.
const hashedNamespace = "object.metadata.namespace"

// shardObserver is a selector that is told of reads which may lack the objects of other shards. Those of package
// manager/shards are.
type shardObserver interface {
	// Missed returns an error if the object must not be reported as NotFound.
	Missed(context.Context, client.ObjectKey) error
	Listed(ctx context.Context, namespace string)
}

// checkMissing returns the error for a Get that has failed with err.
func (k *kind) checkMissing(ctx context.Context, key client.ObjectKey, err error) error {
	if observer, ok := k.shard.(shardObserver); ok && apierrors.IsNotFound(err) && k.canExist(key) {
		return cmp.Or(observer.Missed(ctx, key), err)
	}
	return err
}

// shardOf returns which objects of a kind the options select by hash, or nil for all.
func (c *informerCache) shardOf(gvk schema.GroupVersionKind, namespaced bool) (sharding.Selector, error) {
	if c.shard == nil {
		return nil, nil
	}
	shard, err := c.shard(gvk, namespaced)
	if err != nil || shard == nil || shard.Empty() {
		return nil, err
	}
	if _, err := shard.Matches(&metav1.PartialObjectMetadata{}); err != nil {
		return nil, fmt.Errorf("the shard selector %q is invalid: %w", shard, err)
	}
	return shard, nil
}

// inShard reports whether a shard, nil for all objects, contains obj.
func inShard(shard sharding.Selector, obj runtime.Object) bool {
	if shard == nil {
		return true
	}
	in, err := shard.Matches(obj)
	return in && err == nil
}

// hasNamespace reports whether a shard can contain objects of a namespace.
func hasNamespace(shard sharding.Selector, namespace string) bool {
	return shard == nil || shard.Requirements()[0].Key != hashedNamespace ||
		inShard(shard, &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: namespace}})
}
