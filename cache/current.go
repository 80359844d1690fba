// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// CurrentObject serves a client that skips writes. It returns a shared object, or nil if there is any sign that the server has
// another. It neither waits nor starts an informer.
func (c *informerCache) CurrentObject(gvk schema.GroupVersionKind, form apiutil.Form, key client.ObjectKey) (obj client.Object, countSkipped func()) {
	k := c.findKind(kindKey{gvk, form})
	if k == nil || c.newInformer != nil { // the user's informer may transform objects
		return nil, nil
	}
	informers, err := k.informersFor(key.Namespace)
	if err != nil || informers[0].scope.transform != nil || informers[0].isBehind() {
		return nil, nil
	}
	i, one := informers[0], ownwrites.One(key.Namespace, key.Name)
	result := (&consistentRead{i: i, selection: one, pending: i.writes.Pending(one)}).tryIn(nil)
	if len(result.found) == 0 {
		return nil, nil
	}
	decoded, _ := unpacked(result.found[0].object) // nil if that fails
	obj, _ = decoded.(client.Object)
	return obj, func() { i.counts.skipped.Add(1) }
}

// isBehind reports whether there is any doubt that the store is up to date.
func (i *informer) isBehind() bool {
	_, _, mayBeRestored := i.lister.restore.counts()
	watchWorks := i.counts.watches.Load() > 0 && i.lister.continuity.hasRecentSign() && i.lister.health.latestError() == nil
	return !watchWorks || mayBeRestored || i.storeVersion() == "" || i.isLate()
}
