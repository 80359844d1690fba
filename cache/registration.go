// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"errors"
	"fmt"
	"maps"
	"sync"

	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
)

// A registration is the handle that AddEventHandler returns. The caller adds one handler to a kind,
// but the kind may have an informer for each namespace. The registration adds the handler to all of
// them, including those created later, and lets the caller wait for it or remove it as a unit.
type registration struct {
	of          kindInformer
	user        toolscache.ResourceEventHandler // the handler that the caller has passed
	options     toolscache.HandlerOptions
	takesPacked bool // the handler reads only metadata, so objects need not be decoded
	tracksReads bool // the handler belongs to a controller's TrackReads option

	// calling serializes calls to the handler, since each informer calls it from its own goroutine.
	calling sync.Mutex

	// parts holds client-go's registration with each informer. It is guarded by the kind's mu.
	parts map[*informer]toolscache.ResourceEventHandlerRegistration
	// optional is set if the handler expects that the kind may be removed from the server. It is
	// guarded by the kind's mu.
	optional bool

	synced  toolscache.DoneChecker // see HasSyncedChecker
	removed chan struct{}          // closed by remove
}

// add registers the handler with the kind, and adds it to the informers that exist now.
func (r *registration) add() error {
	k := r.of.kind
	k.mu.Lock()
	defer k.mu.Unlock()

	k.registrations[r] = true
	if h, ok := embedded.Find[extension.OptionalHandler](r.user); ok {
		r.optional = h.KindIsOptional()
	}

	for _, i := range k.informers() {
		if err := r.addTo(i); err != nil {
			return fmt.Errorf("add an event handler to the informer for %s: %w", k.gvk, err)
		}
	}

	// client-go's checker is enough for a single informer. For several, a goroutine waits for all.
	if i := k.onlyInformer(); i != nil {
		r.synced = r.parts[i].HasSyncedChecker()
		return nil
	}
	done := make(chan struct{})
	r.synced = checker{"handler of " + k.gvk.String(), done}
	go r.watchSync(done)
	return nil
}

// addTo adds the handler to one informer. The caller holds the kind's mu.
func (r *registration) addTo(i *informer) error {
	h := &handler{registration: r, from: i, store: i.store, lastSeen: map[string]any{}}
	part, err := i.source.Informer().AddEventHandlerWithOptions(h, r.options)
	if err == nil {
		r.parts[i] = part
		r.count(i, 1)
	}
	return err
}

// count updates the informer's counts of handlers: n is 1 when the handler is added, and -1 when it
// is removed. The counts determine what happens if the kind is uninstalled, and how many handlers
// share the decoded object of an event.
func (r *registration) count(i *informer, n int) {
	i.source.CountHandlers(n, r.tracksReads)
	if !r.tracksReads && !r.optional {
		i.source.CountRequiring(n)
	}
	if !r.takesPacked {
		i.store.Events().AddHandlers(n)
	}
}

// MarkOptional declares that the handler expects that the kind may be uninstalled, so that it no
// longer keeps the store from being emptied in that case. It implements
// extension.OptionalRegistration.
func (r *registration) MarkOptional() {
	k := r.of.kind
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.registrations[r] && !r.optional {
		for i := range r.parts {
			i.source.CountRequiring(-1)
		}
		r.optional = true
	}
}

// remove removes the handler from the kind and all its informers. It is idempotent.
func (r *registration) remove() (err error) {
	k := r.of.kind
	k.mu.Lock()
	if k.registrations[r] {
		delete(k.registrations, r)
		close(r.removed)
		for i := range r.parts {
			r.count(i, -1)
		}
	}
	k.mu.Unlock()

	for i, part := range r.currentParts() {
		err = errors.Join(err, i.source.Informer().RemoveEventHandler(part))
	}
	return err
}

// currentParts returns a copy of parts that can be used without the lock.
func (r *registration) currentParts() map[*informer]toolscache.ResourceEventHandlerRegistration {
	r.of.kind.mu.Lock()
	defer r.of.kind.mu.Unlock()
	return maps.Clone(r.parts)
}

// partFor returns the handler's registration with i, or nil if i is not one of the kind's
// informers.
func (r *registration) partFor(i *informer) toolscache.ResourceEventHandlerRegistration {
	r.of.kind.mu.Lock()
	defer r.of.kind.mu.Unlock()
	return r.parts[i]
}

// watchSync closes done when the handler has received the first list of each informer. It returns
// without closing done if the kind is stopped or the handler is removed first.
func (r *registration) watchSync(done chan<- struct{}) {
	k := r.of.kind

	// parts is not complete until the kind has started its first informers.
	select {
	case <-k.begun:
	case <-k.stopped:
		return
	case <-r.removed:
		return
	}

	for i, part := range r.currentParts() {
		synced := part.HasSyncedChecker().Done()
		if !i.await(synced, k.stopped, r.removed) {
			return
		}
	}
	close(done)
}

// HasSynced reports whether the handler has been called for all objects of the first list.
func (r *registration) HasSynced() bool { return toolscache.IsDone(r.synced) }

// HasSyncedChecker returns a checker that is done when the handler has been called for all objects
// of the first list.
func (r *registration) HasSyncedChecker() toolscache.DoneChecker { return r.synced }

// Name and Done implement toolscache.DoneChecker.
func (r *registration) Name() string          { return r.synced.Name() }
func (r *registration) Done() <-chan struct{} { return r.synced.Done() }

// ShutdownChan supports client-go's ShutDownEventHandler. That function takes a SharedInformer,
// which GetInformer returns only for a kind with a single informer. For other kinds, the channel is
// closed as soon as the handler is removed.
func (r *registration) ShutdownChan() <-chan struct{} {
	if part, ok := r.currentParts()[r.of.kind.onlyInformer()].(interface{ ShutdownChan() <-chan struct{} }); ok {
		return part.ShutdownChan()
	}
	return r.removed
}
