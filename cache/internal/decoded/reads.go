// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package decoded

import (
	"sync"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache/packed"
)

const (
	// oftenRead is the number of copying reads between two sweeps from which on an object is kept. A reconcile reads most objects
	// once or twice, and they should not stay for that.
	oftenRead = 8

	// copyBudget limits the objects that are kept for copying reads, in bytes as the server sends them. Such reads cost about the
	// same either way, unless objects have large strings or many small parts.
	copyBudget = 4 << 20
)

// Reads keeps the objects of one kind that reads use again and again. Its zero value is ready.
type Reads struct {
	mu      sync.Mutex
	objects map[*packed.Object]use
	spent   int // of copyBudget
}

// use is what Reads knows of one object.
type use struct {
	decoded runtime.Object // nil unless it is kept
	cost    int32          // its share of copyBudget
	reads   uint8          // since the last sweep, up to oftenRead
}

// ToShare returns the object for a read without a copy, and keeps it. Callers share the result. fresh reports whether this call had
// to decode it.
func (r *Reads) ToShare(o *packed.Object) (obj runtime.Object, fresh bool, err error) {
	if obj, _ = r.count(o); obj != nil {
		return obj, false, nil
	}
	if obj, fresh, err = o.Decoded(); err == nil {
		r.keep(o, obj, 0)
	}
	return obj, fresh, err
}

// ToCopy returns an object that a read can copy, or nil if the read should decode it.
func (r *Reads) ToCopy(o *packed.Object) runtime.Object {
	obj, worthKeeping := r.count(o)
	if obj != nil || !worthKeeping {
		return obj
	}
	obj, _, err := o.Decoded()
	if err != nil {
		return nil // the read reports that
	}
	r.keep(o, obj, o.Size())
	return obj
}

// count counts a read, and returns the object if it is kept.
func (r *Reads) count(o *packed.Object) (kept runtime.Object, worthKeeping bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	u := r.objects[o]
	if u.reads < oftenRead {
		if u.reads++; r.objects == nil {
			r.objects = map[*packed.Object]use{}
		}
		r.objects[o] = u
	}
	return u.decoded, u.decoded == nil && u.reads == oftenRead && r.spent+o.Size() <= copyBudget
}

func (r *Reads) keep(o *packed.Object, obj runtime.Object, cost int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if u, counted := r.objects[o]; counted && u.decoded == nil && r.spent+cost <= copyBudget {
		u.decoded, u.cost, r.spent = obj, int32(cost), r.spent+cost
		r.objects[o] = u
	}
}

// Forget releases an object that has left the store.
func (r *Reads) Forget(o *packed.Object) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.spent -= int(r.objects[o].cost)
	delete(r.objects, o)
}

// Sweep releases the objects that were not read since the last call.
func (r *Reads) Sweep() {
	r.mu.Lock()
	defer r.mu.Unlock()
	still, spent := map[*packed.Object]use{}, 0 // a new map, because maps do not shrink
	for o, u := range r.objects {
		if u.decoded != nil && u.reads > 0 {
			u.reads, spent = 0, spent+int(u.cost)
			still[o] = u
		}
	}
	r.objects, r.spent = still, spent
}
