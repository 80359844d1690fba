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

// registration represents a handler that is added to all informers of a kind, also to later ones.
type registration struct {
	of          kindInformer
	user        toolscache.ResourceEventHandler
	options     toolscache.HandlerOptions
	takesPacked bool       // the user reads only metadata, so objects need not be decoded
	tracksReads bool       // the user is TrackReads
	calling     sync.Mutex // each informer calls the user from a goroutine of its own

	parts    map[*informer]toolscache.ResourceEventHandlerRegistration // guarded by the kind's mu
	optional bool                                                      // the user expects the server to lose the kind; guarded by the kind's mu
	synced   toolscache.DoneChecker
	removed  chan struct{}
}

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
			return fmt.Errorf("the informer of %s takes no handler: %w", k.gvk, err)
		}
	}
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

// count tells an informer that it has one more or one less handler.
func (r *registration) count(i *informer, n int) {
	i.source.CountHandlers(n, r.tracksReads)
	if !r.tracksReads && !r.optional {
		i.source.CountRequiring(n)
	}
	if !r.takesPacked {
		i.store.Events().AddHandlers(n)
	}
}

// MarkOptional implements extension.OptionalRegistration.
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

func (r *registration) currentParts() map[*informer]toolscache.ResourceEventHandlerRegistration {
	r.of.kind.mu.Lock()
	defer r.of.kind.mu.Unlock()
	return maps.Clone(r.parts)
}

// partFor returns the handler's registration with one informer, or nil if that has left.
func (r *registration) partFor(i *informer) toolscache.ResourceEventHandlerRegistration {
	r.of.kind.mu.Lock()
	defer r.of.kind.mu.Unlock()
	return r.parts[i]
}

// watchSync closes done when the handler has got the first list of each informer. It also ends when the kind is stopped or the
// handler is removed.
func (r *registration) watchSync(done chan<- struct{}) {
	k := r.of.kind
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

// HasSyncedChecker returns a checker that is done when the handler has been called for all objects of the first list.
func (r *registration) HasSyncedChecker() toolscache.DoneChecker { return r.synced }

// Name and Done implement toolscache.DoneChecker.
func (r *registration) Name() string          { return r.synced.Name() }
func (r *registration) Done() <-chan struct{} { return r.synced.Done() }

// ShutdownChan serves client-go's ShutDownEventHandler, which takes only a sharedInformer.
func (r *registration) ShutdownChan() <-chan struct{} {
	if part, ok := r.currentParts()[r.of.kind.onlyInformer()].(interface{ ShutdownChan() <-chan struct{} }); ok {
		return part.ShutdownChan()
	}
	return r.removed
}
