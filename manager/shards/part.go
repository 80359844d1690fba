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
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager"
)

// A part is the manager of one shard. A replica (one process of the operator) creates a part for
// each shard that it runs, and passes it to Options.Setup, which adds the controllers.
//
// The part also tracks how its cache stores each kind. Most kinds are "divided": each shard caches
// only its own share of the objects. That doesn't work if an event for one object may concern an
// object in another shard, because that shard would never see the event. The router then "widens"
// the kind, which makes every shard cache all of its objects.
type part struct {
	manager.Manager
	replica       *replica
	number, count int // the index of this shard, and the total number of shards

	mu        sync.Mutex
	cached    map[schema.GroupKind]layout // the kinds that the cache has set up so far
	widened   map[schema.GroupKind]bool
	outdated  bool // a kind was widened after the cache had divided it
	setupDone bool // Options.Setup has returned
}

// A layout describes how a shard's cache stores a kind.
type layout struct{ namespaced, divided bool }

// layoutOf returns the layout of kind, or the zero layout if the cache has not set the kind up yet.
func (p *part) layoutOf(kind schema.GroupKind) layout {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cached[kind]
}

// hasAll reports whether every shard caches all objects of kind. Unlike layoutOf, it works before
// the kind has an informer.
func (p *part) hasAll(kind schema.GroupKind) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.widened[kind] || !p.replica.divides(kind, true)
}

// widen makes the cache hold all objects of kind, which must be in neither Options.ByUID nor
// Options.Whole.
//
// If the cache has already divided the kind, widening it requires a new manager. During Setup,
// widen arranges that by marking p as outdated, so that setUp starts over. After Setup it is too
// late, and widen returns false.
func (p *part) widen(kind schema.GroupKind) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	alreadyDivided := p.cached[kind].divided
	if alreadyDivided && p.setupDone {
		return false
	}
	p.widened[kind], p.outdated = true, p.outdated || alreadyDivided
	return true
}

// setUp creates a shard's manager and calls Options.Setup to add the user's controllers. holder is
// the identity under which the shard's lease is held. The caller must hold the r.settingUp
// semaphore.
func (r *replica) setUp(shard, count int, holder string) (*part, error) {
	lock, err := r.lockOf(shard, holder)
	if err != nil {
		return nil, err
	}

	p := &part{
		replica: r,
		number:  shard,
		count:   count,
		cached:  map[schema.GroupKind]layout{},
		widened: maps.Clone(r.widened),
	}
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
	p.setupDone = true
	maps.Copy(r.widened, p.widened)
	if p.outdated {
		// A kind was widened after the cache had already divided it, usually because Setup added an index
		// for the kind before the controller that watches it. Start over with a new manager, for which
		// r.widened lists the kind from the beginning.
		return r.setUp(shard, count, holder)
	}
	return p, nil
}

// indexes returns a cache with the field indexes that Options.Setup adds, so that Lists through the
// manager from NewManager can use them too.
//
// The cache belongs to a template manager that is never started. We can't borrow a running shard's
// cache, because a replica must serve webhooks even while it owns no shard.
func (r *replica) indexes(ctx context.Context) (_ extension.Cache, err error) {
	select {
	case r.settingUp <- struct{}{}:
		defer func() { <-r.settingUp }()
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for shards.Options.Setup to return: %w", ctx.Err())
	}

	if r.template == nil {
		if r.template, err = r.setUp(0, 1, r.leases.replica); err != nil {
			return nil, err
		}
	}

	templateCache, _ := embedded.Find[extension.Cache](r.template.GetCache())
	return templateCache, nil
}
