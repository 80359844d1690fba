// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/wherry-dev/wherry/client"
)

// engine stores the objects and implements the rules for writes. Each write holds the lock until it is
// complete.
type engine struct {
	*kinds
	behaviour           Behaviour
	returnManagedFields bool // return managedFields to callers
	fieldManagers       *fieldManagers
	watches             watches

	mu       sync.RWMutex
	storage  storage  // guarded by mu
	versions versions // guarded by mu
}

// write is a write to one object.
type write struct {
	k                 *kind
	key               types.NamespacedName
	subresource       string
	manager           string
	dryRun            bool
	hasManagedFields  bool // the new object already has its managedFields
	isPatch           bool // the new object is based on the stored one, so a different UID is an attempt to change it
	keepManagedFields bool // the write does not change managedFields
}

// get returns the stored object, which must not be changed.
func (e *engine) get(k *kind, key types.NamespacedName) (client.Object, error) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	r, err := e.storage.get(k, key)
	if err != nil {
		return nil, err
	}
	if r == nil {
		return nil, k.notFound(key.Name)
	}
	return e.visible(r.obj), nil
}

// visible returns obj as callers see it. The result may be obj itself.
func (e *engine) visible(obj client.Object) client.Object {
	if e.returnManagedFields || obj.GetManagedFields() == nil {
		return obj
	}
	shown := obj.DeepCopyObject().(client.Object)
	shown.SetManagedFields(nil)
	return shown
}

// commit stores the result of a write and notifies the watches. old is nil for a new object. A dry run stores
// nothing. The caller must hold the lock.
func (e *engine) commit(w *write, old *record, next client.Object) (client.Object, error) {
	r := &record{obj: next}
	if err := e.trackManagedFields(w, old, r); err != nil {
		return nil, err
	}
	if old != nil && e.behaviour.has(NoOpWrites) {
		if same, err := e.changesNothing(w.k, old, r); same || err != nil {
			return e.visible(old.obj), err
		}
	}
	if w.dryRun {
		if old == nil {
			next.SetResourceVersion("")
		}
		return e.visible(r.obj), nil
	}
	var oldObj client.Object
	event := watch.Added
	if old != nil {
		oldObj, event = old.obj, watch.Modified
	}
	r.obj.SetResourceVersion(e.versions.next(oldObj))
	if err := e.storage.put(w.k, w.key, r, old); err != nil {
		return nil, err
	}
	e.watches.notify(w.k, change{event, oldObj, e.visible(r.obj)})
	return e.visible(r.obj), nil
}

// trackManagedFields records the write, so that managedFields can be computed from it.
func (e *engine) trackManagedFields(w *write, old *record, r *record) error {
	if w.hasManagedFields {
		return nil
	}
	p := pendingWrite{manager: cmp.Or(w.manager, unknownManager), subresource: w.subresource, after: r.obj}
	if old != nil {
		p.before = old.obj
		r.pending = slices.Clone(old.pending)
	}
	if !w.keepManagedFields {
		r.pending = append(r.pending, p)
	}
	if e.returnManagedFields || len(r.pending) > maxPending {
		return e.fieldManagers.applyPending(w.k, r)
	}
	return nil
}

// changesNothing reports whether r equals old. It computes managedFields only if everything else is equal.
func (e *engine) changesNothing(k *kind, old, r *record) (bool, error) {
	if !sameContent(old.obj, r.obj, false) {
		return false, nil
	}
	for _, each := range []*record{old, r} {
		if err := e.fieldManagers.applyPending(k, each); err != nil {
			return false, err
		}
	}
	return sameContent(old.obj, r.obj, true), nil
}

// removeRecord removes an object and notifies the watches. The caller of the delete gets last. The caller must
// hold the lock.
func (e *engine) removeRecord(w *write, old *record, last client.Object) (client.Object, error) {
	if w.dryRun {
		return e.visible(last), nil
	}
	deleted := old.obj.DeepCopyObject().(client.Object)
	if e.versions.global {
		deleted.SetResourceVersion(e.versions.next(old.obj))
	} else {
		deleted.SetResourceVersion(last.GetResourceVersion())
	}
	if last != old.obj {
		// Since Kubernetes 1.38, the write that removes the last finalizer gets the deletion's version.
		last.SetResourceVersion(deleted.GetResourceVersion())
	}
	if err := e.storage.remove(w.k, w.key, deleted); err != nil {
		return nil, err
	}
	e.watches.notify(w.k, change{watch.Deleted, old.obj, e.visible(deleted)})
	return e.visible(last), e.finishNamespace(w.key.Namespace)
}

// now returns the current time with the precision of the API.
func now() metav1.Time { return metav1.NewTime(time.Now().Truncate(time.Second)) }

// contextError returns ctx's error. Some tests pass a nil context.
func contextError(ctx context.Context) error {
	if ctx == nil {
		return nil
	}
	return ctx.Err()
}
