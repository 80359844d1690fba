// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/history"
	"github.com/wherry-dev/wherry/controller/internal/sources"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
	"github.com/wherry-dev/wherry/internal/routing"
	"github.com/wherry-dev/wherry/manager"
)

// coverage compares what a controller watches with what its reconciles use. A nil one knows of no watch and no read.
type coverage[request comparable] struct {
	mgr     manager.Manager
	sources func() []watch[request]
	read    sync.Map // the kinds that reconciles have read, by schema.GroupKind
}

// report is a controller on the debug page.
type report[request comparable] struct {
	*history.Recorder[request]
	extension.Hinter
	extension.AbsenceChecker
}

var _ extension.Hinter = (*controller[string])(nil)

// into returns the context for all reconciles of a run. It hides the values of a controller that has started this one.
func (c *coverage[request]) into(ctx context.Context, recordReads bool) context.Context {
	var observer extension.ReadObserver
	if c != nil && recordReads {
		observer = c
	}
	return context.WithValue(reads.WithWatcher(ctx, c), extension.ReadObserverKey{}, observer)
}

// kindWatch is a source that watches a kind in the manager's cache.
type kindWatch struct {
	*routing.Watch
	kind  schema.GroupKind
	owner schema.GroupKind // see sources.OwnerQueuer
}

// watches is computed for each call, because sources come and go, and their types may enter the scheme late.
func (c *coverage[request]) watches() (all []kindWatch) {
	if c == nil {
		return nil
	}
	for _, src := range c.sources() {
		w := routing.WatchOf(src.source)
		if w == nil || w.Channel != nil {
			continue
		}
		used, _ := embedded.Find[extension.Cache](w.Cache)
		gvk, err := apiutil.GVKForObject(w.Object, c.mgr.GetScheme())
		if err != nil || !c.isManagers(used) {
			continue
		}
		one := kindWatch{Watch: w, kind: gvk.GroupKind()}
		if queuer, ok := src.source.(sources.OwnerQueuer); ok {
			one.owner = queuer.QueuedOwner()
		}
		all = append(all, one)
	}
	return all
}

func (c *coverage[request]) isManagers(cache extension.Cache) bool {
	own, found := embedded.Find[extension.Cache](c.mgr.GetCache())
	return found && own == cache
}

// Watches implements reads.Watcher. It is true if every change of a child queues its owner. A watch of metadata does not
// count: its event can come before the cache of whole objects has the change.
func (c *coverage[request]) Watches(kind schema.GroupKind) bool {
	all := c.watches()
	return slices.ContainsFunc(all, func(child kindWatch) bool {
		return child.kind == kind && apiutil.FormOf(child.Object) != apiutil.Metadata &&
			slices.ContainsFunc(all, func(owner kindWatch) bool { return owner.Reconciled && owner.kind == child.owner })
	})
}

// ObserveRead implements extension.ReadObserver. With TrackReads it is not called.
func (c *coverage[request]) ObserveRead(_ context.Context, read extension.Read, do func() error) error {
	if _, known := c.read.Load(read.Kind.GroupKind()); !known && c.isManagers(read.Cache) {
		c.read.Store(read.Kind.GroupKind(), true)
	}
	return do()
}

// Hints implements extension.Hinter.
func (c *coverage[request]) Hints() (hints []string) {
	if c == nil {
		return nil
	}
	for key := range c.read.Range {
		kind := key.(schema.GroupKind)
		if !slices.ContainsFunc(c.watches(), func(w kindWatch) bool { return w.kind == kind }) {
			hints = append(hints, "reads "+kind.String()+", but does not watch it")
		}
	}
	slices.Sort(hints)
	return hints
}
