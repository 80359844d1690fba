// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// maxSyncWait is how long a read or GetInformer waits, at most, until an informer has listed the objects.
const maxSyncWait = 2 * time.Minute

// informer caches the objects of one kind in one form: those of one namespace, or of all namespaces that have no informer of
// their own.
type informer struct {
	gvk    schema.GroupVersionKind
	scope  scope
	shared toolscache.SharedIndexInformer
	lister *listWatch
	index  *indexer
	reader CacheReader
	writes *ownwrites.Ledger
	live   *liveLimits
	synced <-chan struct{} // closed when the store has the first list
	counts *counts
	// restored is called when the informer has noticed that the server was restored from a backup.
	restored func()

	started       bool            // used by kind.run alone
	left          chan struct{}   // closed when its namespace is no longer selected
	excused       <-chan struct{} // closed when its namespace is forbidden; nil without SkipForbiddenNamespaces
	unreadableLog rate.Sometimes
	// accepted counts own writes, and acceptedAtRefusal is its value when a live read was last forbidden.
	accepted, acceptedAtRefusal atomic.Int64
}

func (c *informerCache) newInformerOf(example runtime.Object, gvk schema.GroupVersionKind, mapping *meta.RESTMapping, sc scope) (*informer, error) {
	i := &informer{gvk: gvk, scope: sc, live: newLiveLimits(), counts: &counts{}, restored: c.checkVersions}
	i.writes = ownwrites.NewLedger(i.storeVersion)
	var err error
	if i.lister, err = c.newListWatch(example, gvk, mapping, &i.scope, i.counts); err != nil {
		return nil, err
	}
	i.left, i.unreadableLog = make(chan struct{}), rate.Sometimes{First: maxNamed, Interval: time.Second}
	if c.skipForbidden && sc.namespace != AllNamespaces {
		i.excused = i.lister.health.forbidden
	}
	// A user's NewInformer may list before it returns.
	i.lister.listed = i.outdateUnreadables
	i.lister.restore = &restoreState{store: func() string { return i.index.LastStoreSyncResourceVersion() }, noticed: make(chan struct{})}
	if i.shared, err = c.newSharedInformer(i.lister, example); err != nil {
		return nil, err
	}
	i.index = newIndexer(i.shared.GetIndexer(), gvk)
	i.reader = CacheReader{
		indexer: i.index, groupVersionKind: gvk, namespaced: mapping.Scope.Name() == meta.RESTScopeNameNamespace,
		disableDeepCopy: sc.share, decoded: &i.counts.decoded,
	}
	i.synced = i.shared.HasSyncedChecker().Done()
	stored := func(obj any) {
		i.logUnreadable(obj)
		i.eventReceived(obj)
	}
	_, err = i.shared.AddEventHandlerWithResyncPeriod(toolscache.ResourceEventHandlerFuncs{
		AddFunc: stored, UpdateFunc: func(_, obj any) { stored(obj) }, DeleteFunc: i.eventReceived,
	}, 0)
	return i, err
}

// newSharedInformer makes the informer of client-go, or has the user's NewInformer make it.
func (c *informerCache) newSharedInformer(lw *listWatch, example runtime.Object) (toolscache.SharedIndexInformer, error) {
	indexers := toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc}
	if lw.usersInformer {
		return c.newUsersInformer(lw, indexers)
	}
	description := fmt.Sprintf("%T", example) // as client-go would describe it
	if apiutil.FormOf(example) == apiutil.Unstructured {
		description = lw.gvk.String()
	}
	// Without an example, it also takes objects that are packed, transformed or set aside.
	shared := toolscache.NewSharedIndexInformerWithOptions(&toolscache.ListWatch{ListWithContextFunc: lw.listAll, WatchFuncWithContext: lw.watch}, nil,
		toolscache.SharedIndexInformerOptions{ResyncPeriod: c.spread(lw.scope.syncPeriod), Indexers: indexers, ObjectDescription: description})
	return shared, shared.SetWatchErrorHandlerWithContext(lw.reflectorFailed)
}

// eventReceived is called for each event after the store has applied it.
func (i *informer) eventReceived(obj any) {
	i.counts.lastEvent.Store(time.Now().UnixNano())
	i.counts.lateSince.Store(0)
	if i.writes.Len() > 0 {
		key, _ := toolscache.DeletionHandlingMetaNamespaceKeyFunc(obj)
		i.writes.Event(key, versionOf(obj))
	}
}

// storeVersion returns the resourceVersion that the store has reached, or "" if it has none that can be trusted.
func (i *informer) storeVersion() string { return i.lister.restore.storeVersion() }

// stored returns the stored object under a key, or nil.
func (i *informer) stored(key string) metav1.Object {
	obj, _, _ := i.index.GetByKey(key) // client-go's store returns no error
	m, _ := obj.(metav1.Object)
	return m
}

// waitForSync waits until the store has the first list. It gives up when ctx is done, when the server refuses the kind,
// when stopped is closed, or after maxSyncWait.
func (i *informer) waitForSync(ctx context.Context, stopped <-chan struct{}) error {
	select {
	case <-i.synced:
		return nil
	default:
	}
	limit := time.NewTimer(maxSyncWait)
	defer limit.Stop()
	earlier, changed := i.lister.health.latest()
	if i.refusesList(earlier) {
		if isClosed(i.excused) {
			return earlier // a worker that waits for the next attempt would be missed by other namespaces
		}
		if errors.As(earlier, new(transformError)) {
			return earlier // only a whole list would show whether it works now
		}
		// A permission may have been granted since, and the reflector's next attempt may be a minute away. If this request
		// is refused too, that counts as a new failure.
		i.lister.askForVersion()
	}
	for {
		select {
		case <-i.synced:
			return nil
		case <-stopped:
			return errStopped
		case <-i.left:
			return errNotSelected
		case <-ctx.Done():
			return timeoutError(ctx, i.gvk, i.lister.health.latestError())
		case <-limit.C:
			return timeoutError(ctx, i.gvk, i.lister.health.latestError())
		case <-changed:
			var err error
			if err, changed = i.lister.health.latest(); i.refusesList(err) {
				return err
			}
		}
	}
}

// refusesList reports whether err is a refusal that keeps the store from being filled. After the first list it can only be
// about the watch, and the store is about to be ready.
func (i *informer) refusesList(err error) bool { return isRefusal(err) && i.counts.lists.Load() == 0 }

// keyOf returns the key of an object in the store.
func keyOf(obj any) string {
	key, _ := toolscache.MetaNamespaceKeyFunc(obj) // it fails only for objects without metadata, which are not stored
	return key
}

// versionOf returns the resourceVersion of an object, empty for nil.
func versionOf(obj any) string {
	if m, err := meta.Accessor(obj); err == nil {
		return m.GetResourceVersion()
	}
	return ""
}
