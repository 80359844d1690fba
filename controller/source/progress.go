// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package source

import (
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/cacheapi"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/internal/sources"
)

// informerHandler is the interface of a delivery.Delivery, whatever its type parameters are.
type informerHandler interface {
	toolscache.ResourceEventHandler
	cacheapi.MetadataHandler
}

// progress wraps an event handler and records how it is getting on with the informer's initial
// list. If the source does not sync in time, the controller uses that record to tell a slow
// handler, which is worth waiting for, from one that hangs.
type progress struct {
	informerHandler
	optional bool // its source is an OptionalKind

	mu         sync.Mutex
	lastActive time.Time // when a call last began or returned

	// calls holds the running calls, oldest first. There can be several, because each namespace can
	// have its own informer.
	calls []*call
}

// A call is one running call of the handler's OnAdd.
type call struct {
	object types.NamespacedName
	began  time.Time
}

// KindIsOptional implements extension.OptionalHandler.
func (p *progress) KindIsOptional() bool { return p.optional }

// OnAdd implements toolscache.ResourceEventHandler.
func (p *progress) OnAdd(obj any, isInInitialList bool) {
	if o, ok := obj.(client.Object); ok && isInInitialList {
		defer p.end(p.begin(client.ObjectKeyFromObject(o)))
	}
	p.informerHandler.OnAdd(obj, isInInitialList)
}

func (p *progress) begin(object types.NamespacedName) *call {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := &call{object, time.Now()}
	p.lastActive, p.calls = c.began, append(p.calls, c)
	return c
}

func (p *progress) end(c *call) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastActive, p.calls = time.Now(), slices.DeleteFunc(p.calls, func(other *call) bool { return other == c })
}

// behind returns an error for a source that is still waiting for its handler. The error says when
// the handler last made progress, and which object it is working on. The result is nil if the
// handler has not been called yet.
func (p *progress) behind() *sources.BehindError {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastActive.IsZero() {
		return nil
	}

	e := &sources.BehindError{Progress: p.lastActive}
	if len(p.calls) > 0 {
		e.Object, e.Since = p.calls[0].object, p.calls[0].began
	}
	return e
}
