// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	toolscache "k8s.io/client-go/tools/cache"
)

// members are the informers that a kind has at one time: one for each namespace that is named or selected, and one under
// AllNamespaces if the others are cached. There may be none. The value does not change.
type members struct {
	all         []*informer
	byNamespace map[string][]*informer // one each
	selectedAt  string                 // the version of the selected namespaces
	// counted has the counters of informers that have left, by their place in kindMetrics, so that no sum falls.
	counted map[int]float64
}

func (k *kind) informers() []*informer { return k.members.Load().all }

// informersFor returns the informers that cache a namespace. For AllNamespaces it returns all.
func (k *kind) informersFor(namespace string) ([]*informer, error) {
	m := k.members.Load()
	switch {
	case !k.namespaced || namespace == AllNamespaces:
		return m.all, nil
	case !hasNamespace(k.shard, namespace):
		return nil, otherShard(k.gvk, namespace)
	case m.byNamespace[namespace] != nil:
		return m.byNamespace[namespace], nil
	case m.byNamespace[AllNamespaces] != nil:
		return m.byNamespace[AllNamespaces], nil
	case k.selected != nil:
		return nil, errNotSelected
	}
	return nil, unknownNamespace(k.gvk, slices.Collect(maps.Keys(m.byNamespace)))
}

// updateMembers makes the informers of namespaces that have joined, and stops those of namespaces that have left.
func (k *kind) updateMembers() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	old, next := k.members.Load(), &members{byNamespace: map[string][]*informer{}, counted: map[int]float64{}}
	maps.Copy(next.counted, old.counted)
	var selected []string
	if k.selected != nil {
		next.selectedAt = k.selected.storeVersion()
		selected = k.selected.index.ListKeys()
	}
	for _, sc := range k.scopes(selected) {
		if sc.namespace != AllNamespaces && !hasNamespace(k.shard, sc.namespace) {
			continue
		}
		member := old.byNamespace[sc.namespace]
		if member == nil {
			i, err := k.newMember(sc)
			if err != nil {
				return err
			}
			member = []*informer{i}
		}
		next.all, next.byNamespace[sc.namespace] = append(next.all, member...), member
	}
	for _, i := range old.all {
		if next.byNamespace[i.scope.namespace] == nil {
			close(i.left)
			i.addCounters(next.counted)
			for r := range k.registrations {
				delete(r.parts, i)
			}
		}
	}
	k.members.Store(next)
	return nil
}

// newMember makes an informer with the kind's indexes and handlers. The caller holds mu.
func (k *kind) newMember(sc scope) (*informer, error) {
	sc.shard = k.shard
	i, err := k.newInformer(sc)
	if err != nil {
		return nil, err
	}
	for r := range k.registrations {
		if err := r.addTo(i); err != nil {
			return nil, err
		}
	}
	return i, i.index.AddIndexers(k.indexers)
}

// run runs the informers until ctx is done or the kind is stopped. It returns when all their goroutines have ended, event
// handlers included.
func (k *kind) run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	defer k.stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	work.Go(func() {
		<-k.stopped
		cancel()
	})
	for range k.memberChanges(ctx) {
		informers := k.informers()
		for _, i := range informers {
			if !i.started {
				i.started = true
				work.Go(func() { i.run(ctx) })
			}
		}
		if !isClosed(k.begun) {
			close(k.begun)
			work.Go(func() {
				if !slices.ContainsFunc(informers, func(i *informer) bool { return !i.await(i.synced, ctx.Done(), nil) }) {
					close(k.synced)
				}
			})
		}
	}
	<-ctx.Done()
}

// run runs an informer until ctx is done or its namespace has left.
func (i *informer) run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	work.Go(func() { i.shared.RunWithContext(ctx) })
	work.Go(func() { i.keepUp(ctx) })
	select {
	case <-i.left:
	case <-ctx.Done():
	}
}

// await waits until synced is closed, or the kind need not wait for this informer. It returns false if one of the other
// channels is closed first.
func (i *informer) await(synced, stopped, removed <-chan struct{}) bool {
	select {
	case <-synced:
	case <-i.left:
	case <-i.excused:
	case <-stopped:
		return false
	case <-removed:
		return false
	}
	return true
}

// addIndexers adds indexes to all informers, or to none.
func (k *kind) addIndexers(more toolscache.Indexers) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.isStopped() {
		return fmt.Errorf("the informer of %s was stopped: an index cannot be added", k.gvk)
	}
	for name := range more {
		if field, _ := indexedField(name); k.indexers[name] != nil || name == toolscache.NamespaceIndex {
			return indexConflict(k.gvk, field)
		}
	}
	for _, i := range k.informers() { // all have the same indexes, so either all accept them or the first refuses
		if err := i.index.AddIndexers(more); err != nil {
			return err
		}
	}
	maps.Copy(k.indexers, more)
	return nil
}

// usersIndexes returns what addIndexers has added.
func (k *kind) usersIndexes() toolscache.Indexers {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.indexers)
}

func (k *kind) hasHandlers() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.registrations) > 0
}

func isClosed(c <-chan struct{}) bool { return toolscache.IsDone(checker{done: c}) }
