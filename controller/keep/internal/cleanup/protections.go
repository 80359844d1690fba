// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"
	"maps"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
)

// A sharedFinalizerID identifies a shared finalizer on one used object, whether or not the object has it.
type sharedFinalizerID struct {
	kind            schema.GroupKind
	namespace, name string
	uid             types.UID
	finalizer       string
}

// A protection says which object a finalizer keeps from being deleted for one user, in one namespace.
// The zero value means that nothing is known, as after a restart.
type protection struct {
	object     sharedFinalizerID // its name is empty if the user needs no object
	isShared   bool              // the user relies on the shared finalizer, instead of a used-by finalizer
	isComplete bool              // the user has released all other objects in the namespace
	isKnown    bool              // true for every protection that has been stored
}

func (p protection) hasObject() bool { return p.object.name != "" }

// sharing reports whether the user relies on the given shared finalizer.
func (p protection) sharing(shared sharedFinalizerID) usage {
	switch {
	case !p.isKnown:
		return usageUnknown
	case p.isShared && p.object == shared:
		return usesThis
	}
	return usesOther
}

// protections remembers which object is protected for each user, and counts the users of each shared
// finalizer. It is safe for concurrent use.
type protections struct {
	mu         sync.Mutex
	entries    *lru.Cache // maps dependencyID to protectionsByNamespace
	userCounts map[sharedFinalizerID]int
	locks      map[sharedFinalizerID]chan struct{} // each channel is closed when its lock is released
}

type protectionsByNamespace map[string]protection

func newProtections() *protections {
	p := &protections{userCounts: map[sharedFinalizerID]int{}, locks: map[sharedFinalizerID]chan struct{}{}}
	p.entries = lru.NewWithEvictionFunc(maxDependencies, func(_ lru.Key, value any) {
		for evicted := range maps.Values(value.(protectionsByNamespace)) {
			p.count(evicted, -1)
		}
	})
	return p
}

// count adds change to the number of users of the shared finalizer that entry relies on, if any. The
// caller must have locked mu.
func (p *protections) count(entry protection, change int) {
	if !entry.isShared {
		return
	}
	p.userCounts[entry.object] += change
	if p.userCounts[entry.object] == 0 {
		delete(p.userCounts, entry.object)
	}
}

// of returns the entries for id, or nil. The caller must have locked mu.
func (p *protections) of(id dependencyID) protectionsByNamespace {
	value, _ := p.entries.Get(id)
	byNamespace, _ := value.(protectionsByNamespace)
	return byNamespace
}

// get returns the user's entry for a namespace, or the zero value if none has been set.
func (p *protections) get(id dependencyID, namespace string) protection {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.of(id)[namespace]
}

// set replaces the user's entry for a namespace, and returns it as it is stored.
func (p *protections) set(id dependencyID, namespace string, entry protection) protection {
	p.mu.Lock()
	defer p.mu.Unlock()

	byNamespace := p.of(id)
	if byNamespace == nil {
		byNamespace = protectionsByNamespace{}
		p.entries.Add(id, byNamespace)
	}
	entry.isKnown = true
	p.count(byNamespace[namespace], -1)
	p.count(entry, +1)
	byNamespace[namespace] = entry
	return entry
}

// setIfUnknown is like set, but if there already is an entry, it returns that instead of replacing it.
func (p *protections) setIfUnknown(id dependencyID, namespace string, entry protection) protection {
	if existing := p.get(id, namespace); existing.isKnown {
		return existing
	}
	return p.set(id, namespace, entry)
}

// forget removes the user's entries for all namespaces.
func (p *protections) forget(id dependencyID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.entries.Remove(id)
}

// hasUsers reports whether any user is known to rely on the shared finalizer.
func (p *protections) hasUsers(shared sharedFinalizerID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.userCounts[shared] > 0
}

// lock waits until no other goroutine is adding a user to the shared finalizer or removing that
// finalizer. It fails only if ctx ends first.
func (p *protections) lock(ctx context.Context, shared sharedFinalizerID) (unlock func(), err error) {
	for {
		released, isMine := p.tryLock(shared)
		if isMine {
			return func() {
				p.mu.Lock()
				defer p.mu.Unlock()
				delete(p.locks, shared)
				close(released)
			}, nil
		}

		select {
		case <-released:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (p *protections) tryLock(shared sharedFinalizerID) (released chan struct{}, isMine bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if released, isTaken := p.locks[shared]; isTaken {
		return released, false
	}
	p.locks[shared] = make(chan struct{})
	return p.locks[shared], true
}
