// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/debugpage"
)

// part is the manager of one shard, as Setup gets it.
type part struct {
	manager.Manager
	replica       *replica
	number, count int

	mu       sync.Mutex
	cached   map[schema.GroupKind]layout
	widened  map[schema.GroupKind]bool
	outdated bool // a kind was widened after the cache had divided it
	complete bool // Setup has returned
}

// layout is how the cache of a shard holds a kind.
type layout struct{ namespaced, divided bool }

func (p *part) layoutOf(kind schema.GroupKind) layout {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cached[kind]
}

// hasAll reports whether each shard caches all objects of a kind. Unlike layoutOf, it needs no informer.
func (p *part) hasAll(kind schema.GroupKind) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.widened[kind] || !p.replica.divides(kind, true)
}

// widen has the cache hold all objects of a kind that is not listed. It returns false if it is too late for that.
func (p *part) widen(kind schema.GroupKind) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	late := p.cached[kind].divided
	if late && p.complete {
		return false
	}
	p.widened[kind], p.outdated = true, p.outdated || late
	return true
}

// setUp returns the manager of a shard with the user's controllers. The caller has filled settingUp.
func (r *replica) setUp(shard, count int, holder string) (*part, error) {
	lock, err := r.lockOf(shard, holder)
	if err != nil {
		return nil, err
	}

	p := &part{replica: r, number: shard, count: count, cached: map[schema.GroupKind]layout{}, widened: maps.Clone(r.widened)}
	o := r.options
	o.LeaderElectionID, o.LeaderElectionResourceLockInterface = r.leaseName(shard), lock
	o.Logger = o.Logger.WithValues("shard", shard)
	o.Cache.Shard = p.selectorOf
	if r.status.page != nil {
		o.Controller.DebugPage = debugpage.New(p.describe)
	}

	if p.Manager, err = manager.New(r.config, o); err != nil {
		return nil, err
	}
	if err := r.sharding.Setup(p); err != nil {
		return nil, fmt.Errorf("set up the controllers: %w", err)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.complete = true
	maps.Copy(r.widened, p.widened)
	if p.outdated { // usually by an index, which Setup adds before the controller
		return r.setUp(shard, count, holder)
	}
	return p, nil
}

// indexes returns a cache with the indexes of Setup, for the outer manager. It is not that of a running shard, because
// a replica without shards serves webhooks too.
func (r *replica) indexes(ctx context.Context) (_ extension.Cache, err error) {
	select {
	case r.settingUp <- struct{}{}:
		defer func() { <-r.settingUp }()
	case <-ctx.Done():
		return nil, fmt.Errorf("wait until Setup of shards.Options has returned: %w", ctx.Err())
	}
	if r.template == nil {
		if r.template, err = r.setUp(0, 1, r.leases.replica); err != nil {
			return nil, err
		}
	}
	found, _ := embedded.Find[extension.Cache](r.template.GetCache())
	return found, nil
}
