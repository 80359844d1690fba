// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"cmp"
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/sharding"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/extension"
)

// hashedNamespace is the key of selectors that divide objects by namespace.
const hashedNamespace = "object.metadata.namespace"

// checkMissing returns the error for a Get that has failed with err.
func checkMissing(ctx context.Context, k *kind, key client.ObjectKey, err error) error {
	if observer, ok := k.shard.(extension.ShardObserver); ok && apierrors.IsNotFound(err) && k.canExist(key) {
		return cmp.Or(observer.Missed(ctx, key), err)
	}
	return err
}

// dividesNamespaces reports whether a shard consists of whole namespaces. It may be nil.
func dividesNamespaces(shard sharding.Selector) bool {
	return shard != nil && shard.Requirements()[0].Key == hashedNamespace
}

// hasNamespace reports whether a shard can contain objects of a namespace.
func hasNamespace(shard sharding.Selector, namespace string) bool {
	return !dividesNamespaces(shard) ||
		listwatch.InShard(shard, &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: namespace}})
}
