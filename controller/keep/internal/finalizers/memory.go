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
	// maxHolds limits a Memory, because nothing tells it of a user that goes without its clean-up.
	maxHolds = 1 << 16
	// settleTime lets a reconcile make its other calls before the first one counts as the only one.
	settleTime = 10 * time.Second
)

// Hold identifies the finalizer of one user on objects of one kind.
type Hold struct {
	User      types.UID
	Finalizer string
	Kind      schema.GroupKind
}

// Memory has the objects that users have asked for in this process. What it lacks is Unknown. It is safe for concurrent use.
type Memory struct {
	mu    sync.Mutex
	holds *lru.Cache
}

// asked is what one generation of a user has asked for. It is not changed once it is stored.
type asked struct {
	generation int64
	names      map[string]string // by namespace, because a finalizer moves only within one
	since      time.Time
}

// NewMemory returns an empty Memory.
func NewMemory() *Memory { return &Memory{holds: lru.New(maxHolds)} }

func (m *Memory) get(h Hold) asked {
	value, _ := m.holds.Get(h)
	found, _ := value.(asked)
	return found
}

// Note remembers that a generation of the user holds an object.
func (m *Memory) Note(h Hold, generation int64, used metav1.Object) {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.get(h)
	names := map[string]string{}
	if before.generation == generation {
		maps.Copy(names, before.names)
	}
	names[used.GetNamespace()] = used.GetName()
	if before.generation != generation || !maps.Equal(names, before.names) {
		m.holds.Add(h, asked{generation: generation, names: names, since: time.Now()})
	}
}

// Forget drops what is known of a hold.
func (m *Memory) Forget(h Hold) { m.holds.Remove(h) }

// Last returns what the user has last asked for in the namespace of obj.
func (m *Memory) Last(h Hold, obj metav1.Object) Use {
	switch m.get(h).names[obj.GetNamespace()] {
	case "":
		return Unknown
	case obj.GetName():
		return UsesThis
	}
	return UsesOther
}

// Current returns whether this generation of the user uses obj.
func (m *Memory) Current(h Hold, generation int64, obj metav1.Object) Use {
	switch now := m.get(h); {
	case now.names == nil || now.generation != generation || time.Since(now.since) < settleTime:
		return Unknown
	case now.names[obj.GetNamespace()] == obj.GetName():
		return UsesThis
	}
	return UsesOther
}
