// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"maps"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/lru"
)

// settleTime is how long references.current distrusts an entry after it changes, because the same
// reconcile may still be recording used objects in other namespaces.
const settleTime = 10 * time.Second

// references remembers which objects were passed to keep.FinalizerUsing in this process. For example,
// it knows which Secret a Database (the user) depends on, which the finalizer alone cannot show
// because copies of the Secret carry it too. It is safe for concurrent use.
type references struct {
	mu      sync.Mutex // makes the read and write in note atomic
	entries *lru.Cache // maps dependencyID to referenceEntry; has its own lock
}

// A referenceEntry lists the objects that were passed to keep.FinalizerUsing for one generation of a
// user. It is immutable once it is stored.
type referenceEntry struct {
	generation int64
	names      map[string]string // the name of the used object in each namespace
	since      time.Time         // when generation or names last changed
}

func newReferences() *references { return &references{entries: lru.New(maxDependencies)} }

// get returns the entry for id, or the zero value if there is none.
func (r *references) get(id dependencyID) referenceEntry {
	value, _ := r.entries.Get(id)
	entry, _ := value.(referenceEntry)
	return entry
}

// note records that the user depends on used as of the given generation. It discards what was
// recorded for any other generation.
func (r *references) note(id dependencyID, generation int64, used metav1.Object) {
	r.mu.Lock()
	defer r.mu.Unlock()

	previous := r.get(id)
	names := map[string]string{}
	if previous.generation == generation {
		maps.Copy(names, previous.names)
	}
	names[used.GetNamespace()] = used.GetName()

	if previous.generation != generation || !maps.Equal(names, previous.names) {
		r.entries.Add(id, referenceEntry{generation: generation, names: names, since: time.Now()})
	}
}

// forget removes the entry for id.
func (r *references) forget(id dependencyID) { r.entries.Remove(id) }

// last reports whether obj is the object that the user last asked for in obj's namespace,
// regardless of the user's generation.
func (r *references) last(id dependencyID, obj metav1.Object) usage {
	switch r.get(id).names[obj.GetNamespace()] {
	case "":
		return usageUnknown
	case obj.GetName():
		return usesThis
	}
	return usesOther
}

// current reports whether the given generation of the user uses obj. It returns usageUnknown unless
// the entry is for that generation and has been unchanged for settleTime.
func (r *references) current(id dependencyID, generation int64, obj metav1.Object) usage {
	entry := r.get(id)
	switch {
	case entry.names == nil || entry.generation != generation || time.Since(entry.since) < settleTime:
		return usageUnknown
	case entry.names[obj.GetNamespace()] == obj.GetName():
		return usesThis
	}
	return usesOther
}
