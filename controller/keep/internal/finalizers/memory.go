// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizers

import (
	"maps"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
)

const (
	// maxHolds bounds the size of a Memory, which would otherwise leak an entry for every user that
	// disappears without running its cleanup.
	maxHolds = 1 << 16

	// settleTime is how long Current distrusts an entry after it changes, because the same reconcile
	// may still be recording used objects in other namespaces.
	settleTime = 10 * time.Second
)

// A Hold identifies the finalizer that one user (such as a Database) puts on the objects of one
// kind that it uses (such as Secrets).
type Hold struct {
	User      types.UID
	Finalizer string
	Kind      schema.GroupKind
}

// Memory remembers which objects were passed to keep.FinalizerUsing in this process. For example,
// it knows which Secret a Database (the user) depends on, which the finalizer alone cannot show
// because copies of the Secret carry it too. It is safe for concurrent use.
type Memory struct {
	mu    sync.Mutex // makes the read and write in Note atomic
	holds *lru.Cache // maps Hold to asked; has its own lock

	// Claims records which object each user keeps from being deleted.
	Claims *Claims

	// Cleanups records whose cleanup has succeeded.
	Cleanups Cleanups
}

// asked lists the objects that were passed to keep.FinalizerUsing for one generation of a user. It
// is immutable once it is stored.
type asked struct {
	generation int64
	names      map[string]string // the name of the used object in each namespace
	since      time.Time         // when generation or names last changed
}

// NewMemory returns an empty Memory.
func NewMemory() *Memory {
	return &Memory{holds: lru.New(maxHolds), Claims: newClaims(), Cleanups: Cleanups{lru.New(maxCleanups)}}
}

// get returns the entry for h, or the zero value if there is none.
func (m *Memory) get(h Hold) asked {
	value, _ := m.holds.Get(h)
	entry, _ := value.(asked)
	return entry
}

// Note records that the user depends on used as of the given generation. It discards what was
// recorded for any other generation.
func (m *Memory) Note(h Hold, generation int64, used metav1.Object) {
	m.mu.Lock()
	defer m.mu.Unlock()

	previous := m.get(h)
	names := map[string]string{}
	if previous.generation == generation {
		maps.Copy(names, previous.names)
	}
	names[used.GetNamespace()] = used.GetName()

	if previous.generation != generation || !maps.Equal(names, previous.names) {
		m.holds.Add(h, asked{generation: generation, names: names, since: time.Now()})
	}
}

// Forget removes the entry for h.
func (m *Memory) Forget(h Hold) { m.holds.Remove(h) }

// Last reports whether obj is the object that the user last asked for in obj's namespace,
// regardless of the user's generation.
func (m *Memory) Last(h Hold, obj metav1.Object) Use {
	switch m.get(h).names[obj.GetNamespace()] {
	case "":
		return Unknown
	case obj.GetName():
		return UsesThis
	}
	return UsesOther
}

// Current reports whether the given generation of the user uses obj. It returns Unknown unless the
// entry is for that generation and has been unchanged for settleTime.
func (m *Memory) Current(h Hold, generation int64, obj metav1.Object) Use {
	entry := m.get(h)
	switch {
	case entry.names == nil || entry.generation != generation || time.Since(entry.since) < settleTime:
		return Unknown
	case entry.names[obj.GetNamespace()] == obj.GetName():
		return UsesThis
	}
	return UsesOther
}
