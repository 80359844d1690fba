// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
)

// maxHistory limits how many changes of a resource are kept for watches that start from a resourceVersion.
const maxHistory = 1000

// change is a change of an object. before is nil for a new object. For a deleted object, after is its last
// state.
type change struct {
	event  watch.EventType
	before client.Object
	after  client.Object
}

// watches contains the open watches and the history of all resources.
type watches struct {
	mu          sync.Mutex
	open        map[schema.GroupVersionResource][]*subscription // guarded by mu
	history     map[schema.GroupVersionResource][]change        // guarded by mu; only with a global version counter
	keepHistory bool
}

// subscription is a watch with its selection.
type subscription struct {
	*watcher
	s       *selection
	convert func(client.Object) (runtime.Object, error)
}

// notify sends a change to the watches of the resource. The engine's lock is held, so all watches get the same
// order.
func (ws *watches) notify(k *kind, c change) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.keepHistory {
		kept := append(ws.history[k.gvr], c)
		if len(kept) > maxHistory {
			kept = slices.Delete(kept, 0, len(kept)-maxHistory)
		}
		ws.history[k.gvr] = kept
	}
	for _, sub := range ws.open[k.gvr] {
		sub.notify(c)
	}
}

// notify sends a change as the watch sees it: an object that starts to match is ADDED, one that stops matching
// is DELETED, with its last matching content and the new resourceVersion.
func (sub *subscription) notify(c change) {
	matchedBefore := c.before != nil && sub.s.matches(c.before)
	matchesNow := c.event != watch.Deleted && sub.s.matches(c.after)
	switch {
	case matchesNow && matchedBefore:
		sub.emit(watch.Modified, c.after)
	case matchesNow:
		sub.emit(watch.Added, c.after)
	case matchedBefore && c.event == watch.Deleted:
		sub.emit(watch.Deleted, c.after)
	case matchedBefore:
		last := c.before.DeepCopyObject().(client.Object)
		last.SetResourceVersion(c.after.GetResourceVersion())
		last.SetManagedFields(nil)
		sub.emit(watch.Deleted, last)
	}
}

func (sub *subscription) emit(event watch.EventType, obj client.Object) {
	converted, err := sub.convert(obj)
	if err != nil {
		status := apierrors.NewInternalError(err).Status()
		sub.send(watch.Event{Type: watch.Error, Object: &status})
		return
	}
	sub.send(watch.Event{Type: event, Object: converted})
}

// close removes a watch.
func (ws *watches) close(k *kind, w *watcher) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.open[k.gvr] = slices.DeleteFunc(ws.open[k.gvr], func(s *subscription) bool { return s.watcher == w })
}

// watch starts a watch.
func (e *engine) watch(ctx context.Context, k *kind, s *selection, opts *metav1.ListOptions,
	convert func(client.Object) (runtime.Object, error)) (watch.Interface, error) {
	if own, ok := e.storage.(interface {
		watch(context.Context, *kind, *subscription, bool) (watch.Interface, error)
	}); ok {
		return own.watch(ctx, k, &subscription{s: s, convert: convert}, e.needsExisting(k, s, opts))
	}
	e.mu.Lock() // no write may happen between the initial events and the start of the watch
	defer e.mu.Unlock()
	sub := &subscription{s: s, convert: convert}
	sub.watcher = newWatcher(ctx, func(w *watcher) { e.watches.close(k, w) })
	if err := e.sendInitialEvents(k, sub, opts); err != nil {
		sub.Stop()
		return nil, err
	}
	e.watches.mu.Lock()
	defer e.watches.mu.Unlock()
	e.watches.open[k.gvr] = append(e.watches.open[k.gvr], sub)
	return sub.watcher, nil
}

// needsExisting reports whether the watch of a tracker must start with all objects. A tracker has
// no history, so a watch that follows a list would otherwise miss the writes between the two.
func (e *engine) needsExisting(k *kind, s *selection, opts *metav1.ListOptions) bool {
	isRequested := e.behaviour.has(InitialEvents) || ptr.Deref(opts.SendInitialEvents, false)
	if isRequested || opts.ResourceVersion != "" {
		return true
	}

	// Without ListVersions, an informer has no version to pass. But it always asks for bookmarks.
	if !opts.AllowWatchBookmarks {
		return false
	}

	// More objects than its channel holds would make the tracker panic.
	e.mu.RLock()
	defer e.mu.RUnlock()
	existing, _ := e.storage.all(k, s.namespace) // a kind that cannot be listed can still be watched
	return len(existing) <= int(watch.DefaultChanSize)
}

// sendInitialEvents sends the events that a new watch starts with.
func (e *engine) sendInitialEvents(k *kind, sub *subscription, opts *metav1.ListOptions) error {
	initial := opts.SendInitialEvents != nil && *opts.SendInitialEvents
	switch {
	case initial && opts.ResourceVersionMatch != metav1.ResourceVersionMatchNotOlderThan:
		return apierrors.NewInvalid(schema.GroupKind{Group: "meta.k8s.io", Kind: "ListOptions"}, "", nil)
	case initial, (opts.ResourceVersion == "" || opts.ResourceVersion == "0") && e.behaviour.has(InitialEvents):
		return e.sendExistingObjects(k, sub, initial && opts.AllowWatchBookmarks)
	case opts.ResourceVersion == "" || opts.ResourceVersion == "0" || !e.versions.global:
		return nil
	}
	from, err := strconv.ParseUint(opts.ResourceVersion, 10, 64)
	if err != nil {
		return apierrors.NewBadRequest("invalid resource version " + opts.ResourceVersion)
	}
	e.watches.mu.Lock()
	defer e.watches.mu.Unlock()
	kept := e.watches.history[k.gvr]
	if len(kept) == maxHistory && versionOf(kept[0].after) > from+1 {
		return apierrors.NewResourceExpired(fmt.Sprintf("too old resource version: %d (%d)", from, versionOf(kept[0].after)))
	}
	for _, c := range kept {
		if versionOf(c.after) > from {
			sub.notify(c)
		}
	}
	return nil
}

func (e *engine) sendExistingObjects(k *kind, sub *subscription, bookmark bool) error {
	records, err := e.storage.all(k, sub.s.namespace)
	if err != nil {
		return err
	}
	for _, r := range records {
		if sub.s.matches(r.obj) {
			sub.emit(watch.Added, e.visible(r.obj))
		}
	}
	if !bookmark {
		return nil
	}
	mark, err := e.newStored(k)
	if err != nil {
		return err
	}
	mark.SetResourceVersion(strconv.FormatUint(e.versions.current, 10))
	mark.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
	sub.emit(watch.Bookmark, mark)
	return nil
}

func versionOf(obj client.Object) uint64 {
	n, _ := strconv.ParseUint(obj.GetResourceVersion(), 10, 64)
	return n
}
