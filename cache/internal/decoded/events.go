// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package decoded

import (
	"sync"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache/packed"
)

// Events keeps the objects of each event decoded from their first use until all handlers have seen them, however far the handlers
// are behind. Its zero value is ready.
type Events struct {
	mu       sync.Mutex
	handlers int // that need decoded objects
	objects  map[*packed.Object]*pending
}

// pending is an object that handlers have yet to see.
type pending struct {
	decoded runtime.Object // nil until it is needed
	calls   int            // of handlers that are still to come
	swept   bool
}

// AddHandlers changes the number of handlers that need decoded objects.
func (e *Events) AddHandlers(n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.handlers += n
}

// Expect announces an object that each handler will get, as the new or the old one of an event. It is not called for lists, whose
// objects would all be decoded at once.
func (e *Events) Expect(o *packed.Object) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.handlers == 0 {
		return // indexes run one right after the other, and share the object without help
	}
	if e.objects == nil {
		e.objects = map[*packed.Object]*pending{}
	}
	if e.objects[o] == nil {
		e.objects[o] = &pending{}
	}
	e.objects[o].calls += e.handlers
}

// Decode returns an object for an index or a handler. Callers share the result.
func (e *Events) Decode(o *packed.Object) (runtime.Object, error) {
	e.mu.Lock()
	p := e.objects[o]
	if p != nil && p.decoded != nil {
		defer e.mu.Unlock()
		return p.decoded, nil
	}
	e.mu.Unlock()
	obj, _, err := o.Decoded()
	if p != nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		p.decoded = obj
	}
	return obj, err
}

// Handled says that one handler is done with an object.
func (e *Events) Handled(o *packed.Object) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if p := e.objects[o]; p != nil {
		if p.calls--; p.calls <= 0 {
			delete(e.objects, o)
		}
	}
}

// Sweep releases the objects that were there at the last call too, for example because their handler was removed or hangs.
func (e *Events) Sweep() {
	e.mu.Lock()
	defer e.mu.Unlock()
	still := map[*packed.Object]*pending{} // a new map, because maps do not shrink
	for o, p := range e.objects {
		if !p.swept {
			p.swept, still[o] = true, p
		}
	}
	e.objects = still
}
