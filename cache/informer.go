// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/selection"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
)

// maxSyncWait is how long a read or GetInformer waits, at most, until an informer has listed the objects.
const maxSyncWait = 2 * time.Minute

// maxRefusalWait is how long a read waits for the server to repeat a refusal. After that it waits for the informer.
const maxRefusalWait = 2 * time.Second

// maxLiveGets is how many objects, written with an unknown outcome, a List reads from the API server one by one. If there
// are more, it reads the whole list from there.
const maxLiveGets = 8

// informer caches the objects of one kind in one form: those of one namespace, or of all namespaces that have no informer of
// their own.
type informer struct {
	gvk    schema.GroupVersionKind
	scope  scope
	shared toolscache.SharedIndexInformer
	lister *listWatch
	index  *indexer
	reader CacheReader
	writes *unconfirmedWrites
	synced <-chan struct{} // closed when the store has the first list
	counts *counts
}

func (c *informerCache) newInformerOf(example runtime.Object, gvk schema.GroupVersionKind, mapping *meta.RESTMapping, sc scope) (*informer, error) {
	i := &informer{gvk: gvk, scope: sc, writes: newUnconfirmedWrites(&c.clock), counts: &counts{}}
	var err error
	if i.lister, err = c.newListWatch(example, gvk, mapping, &i.scope, i.counts); err != nil {
		return nil, err
	}
	indexers := toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc}
	source := &toolscache.ListWatch{ListWithContextFunc: i.lister.listAll, WatchFuncWithContext: i.lister.watch}
	if c.newInformer != nil {
		i.shared = c.newInformer(source, i.lister.newItem(), c.spread(sc.syncPeriod), indexers)
	} else {
		i.shared = toolscache.NewSharedIndexInformerWithOptions(source, i.lister.newItem(), toolscache.SharedIndexInformerOptions{
			ResyncPeriod: c.spread(sc.syncPeriod), Indexers: indexers, ObjectDescription: gvk.String(),
		})
	}
	if err := i.shared.SetWatchErrorHandlerWithContext(i.lister.health.reflectorFailed); err != nil {
		return nil, err
	}
	i.index = newIndexer(i.shared.GetIndexer(), gvk)
	i.reader = CacheReader{
		indexer: i.index, groupVersionKind: gvk, namespaced: mapping.Scope.Name() == meta.RESTScopeNameNamespace,
		disableDeepCopy: sc.share, decoded: &i.counts.decoded,
	}
	i.synced = i.shared.HasSyncedChecker().Done()
	_, err = i.shared.AddEventHandlerWithResyncPeriod(toolscache.ResourceEventHandlerFuncs{
		AddFunc: i.eventReceived, UpdateFunc: func(_, obj any) { i.eventReceived(obj) }, DeleteFunc: i.eventReceived,
	}, 0)
	return i, err
}

// eventReceived is called for each event after the store has applied it.
func (i *informer) eventReceived(obj any) {
	i.counts.lastEvent.Store(time.Now().UnixNano())
	if i.writes.needsEvents() {
		key, _ := toolscache.DeletionHandlingMetaNamespaceKeyFunc(obj)
		i.writes.eventReceived(key, i.storeVersion())
	}
}

// storeVersion returns the resourceVersion that the store has reached.
func (i *informer) storeVersion() string { return i.index.LastStoreSyncResourceVersion() }

// versionInStore returns the resourceVersion of the stored object under a key, empty if there is none.
func (i *informer) versionInStore(key string) string {
	obj, _, _ := i.index.GetByKey(key)
	return versionOf(obj)
}

// findInStore returns the stored objects that a query selects.
func (i *informer) findInStore(q *query) ([]item, error) { return i.index.find(q) }

// hides reports whether the cache's selectors hide an object, as far as its name, namespace, UID and labels show.
func (i *informer) hides(obj metav1.Object) bool {
	if !i.scope.label.Matches(labels.Set(obj.GetLabels())) {
		return true
	}
	if i.scope.shard != nil && !inShard(i.scope.shard, &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: obj.GetNamespace(), UID: obj.GetUID()}}) {
		return true
	}
	values := fields.Set{metav1.ObjectNameField: obj.GetName(), namespaceField: obj.GetNamespace()}
	for _, t := range i.scope.field.Requirements() {
		if value, ok := values[t.Field]; ok && (value == t.Value) == (t.Operator == selection.NotEquals) {
			return true
		}
	}
	return false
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
		if err := i.askAgain(ctx, earlier); i.refusesList(err) {
			return err
		}
	}
	for {
		select {
		case <-i.synced:
			return nil
		case <-stopped:
			return errStopped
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

// askAgain returns what the server says now to a list that it has refused. A permission may have been granted since, and
// the reflector's next attempt may be a minute away.
func (i *informer) askAgain(ctx context.Context, refusal error) error {
	if errors.As(refusal, new(transformError)) {
		return refusal // only a whole list would show whether it works
	}
	ctx, cancel := context.WithTimeout(ctx, maxRefusalWait)
	defer cancel()
	_, err := i.lister.list(ctx, i.lister.namespace, metav1.ListOptions{Limit: 1})
	return err
}

// recordWrite records the outcome of a write that began at the given time.
func (i *informer) recordWrite(write *client.Write, o *client.Outcome, began uint64) {
	if write.Verb == client.VerbDeleteAllOf {
		i.writes.recordRange(i.prefix(write.Namespace), rangeState{at: i.writes.clock.Add(1)}, "")
		return
	}
	name := write.Name
	if name == "" && o.Object != nil {
		name = o.Object.GetName() // the server generated it
	}
	if name != "" {
		key := i.reader.storeKey(client.ObjectKey{Namespace: write.Namespace, Name: name})
		i.writes.recordWrite(key, stateAfter(write, o, i.hides), began, i.storeVersion())
	}
}

// prefix returns the common prefix of all keys of a namespace.
func (i *informer) prefix(namespace string) string {
	if namespace == "" || !i.reader.namespaced {
		return ""
	}
	return namespace + "/"
}

// get returns the object under a key, or nil. If the store lacks an own write, get waits for its event; if that is late,
// it reads from the API server.
func (i *informer) get(ctx context.Context, key string) (any, error) {
	var timeout <-chan time.Time
	for {
		latest, found, nextEvent := i.writes.lookup(key)
		version := i.storeVersion() // read before the object, so that the object is not older
		obj, _, err := i.index.GetByKey(key)
		if err != nil || !found || latest.allows(version, versionOf(obj)) {
			return obj, err
		}
		if latest.wholeRange {
			namespace, _, _ := toolscache.SplitMetaNamespaceKey(key)
			if _, err := i.findLive(ctx, &query{namespace: namespace}); err != nil {
				return nil, err
			}
		} else if latest.unknown || !i.writes.waitForEvent(ctx, nextEvent, &timeout) {
			return i.getLive(ctx, key)
		}
	}
}

// find returns the objects that a query selects, and waits for own writes as get does. All objects are as they were at one
// moment.
func (i *informer) find(ctx context.Context, q *query) ([]item, error) {
	var timeout <-chan time.Time
	began := i.writes.clock.Add(1)
	for {
		list, err := i.writes.readList(i, q, i.prefix(q.namespace), began)
		if err != nil || list.usable {
			return list.found, err
		}
		if list.unknownRange || len(list.unknownKeys) > maxLiveGets ||
			len(list.unknownKeys) == 0 && !i.writes.waitForEvent(ctx, list.nextEvent, &timeout) {
			return i.findLive(ctx, q)
		}
		for _, key := range list.unknownKeys {
			if _, err := i.getLive(ctx, key); err != nil {
				return nil, err
			}
		}
	}
}

// getLive reads one object from the API server, as the store would hold it, and records the result.
func (i *informer) getLive(ctx context.Context, key string) (obj any, err error) {
	began := i.writes.clock.Add(1)
	namespace, name, err := toolscache.SplitMetaNamespaceKey(key)
	if err != nil {
		return nil, err
	}
	// A List request, unlike a Get, applies the cache's selectors, and its answer has a version also if there is no such object.
	list, err := i.listLive(ctx, namespace, fields.OneTermEqualSelector(metav1.ObjectNameField, name).String())
	if err != nil {
		return nil, err
	}
	for _, it := range list.Items {
		if keyOf(it) == key {
			obj = it
		}
	}
	i.writes.recordGet(key, versionOf(obj), list.ResourceVersion, began, i.storeVersion())
	return obj, nil
}

// findLive reads what a query selects from the API server, as the store would hold it, and records the result.
func (i *informer) findLive(ctx context.Context, q *query) ([]item, error) {
	began := i.writes.clock.Add(1)
	list, err := i.listLive(ctx, q.namespace, "")
	if err != nil {
		return nil, err
	}
	objects, versions := make([]any, len(list.Items)), make(map[string]string, len(list.Items))
	for n, obj := range list.Items {
		objects[n], versions[keyOf(obj)] = obj, versionOf(obj)
	}
	i.writes.recordRange(i.prefix(q.namespace), rangeState{list.ResourceVersion, versions, began}, i.storeVersion())
	return i.index.filter(objects, q)
}

func (i *informer) listLive(ctx context.Context, namespace, field string) (*internalversion.List, error) {
	i.counts.live.Add(1)
	if namespace == "" {
		namespace = i.lister.namespace
	}
	list, err := i.lister.list(ctx, namespace, metav1.ListOptions{FieldSelector: field})
	if err != nil && ctx.Err() != nil {
		return nil, timeoutError(ctx, i.gvk, err)
	}
	return list, err
}

// forgetConfirmedWrites forgets the own writes that the store contains. For deletions, whose version is unknown, it asks
// the API server for the current version; a later call forgets them when the store has reached that.
func (i *informer) forgetConfirmedWrites(ctx context.Context) {
	if i.writes.isEmpty() || !i.writes.forgetConfirmed(i.storeVersion()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maintenanceInterval)
	defer cancel()
	began := i.writes.clock.Add(1)
	list, err := i.lister.list(ctx, i.lister.namespace, metav1.ListOptions{Limit: 1})
	if err == nil { // else the next call tries again
		i.writes.setRequiredVersion(list.ResourceVersion, began)
	}
}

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
