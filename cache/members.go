// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/fields"
	toolscache "k8s.io/client-go/tools/cache"
)

// members are the informers that a kind has at one time: one for each namespace that is named or selected, and one under
// AllNamespaces if the others are cached. Each is made when it is first needed. There may be none. The value does not change.
type members struct {
	all         []*informer
	byNamespace map[string][]*informer // one each, or nil if it has not been needed
	complete    bool                   // all have been made
	selectedAt  string                 // the version of the selected namespaces
	// counted has the counters of informers that have left, by their place in kindMetrics, so that no sum falls.
	counted map[int]float64
}

func (k *kind) informers() []*informer { return k.members.Load().all }

// scopeOf returns the key of byNamespace under which a namespace is cached, if it is.
func (m *members) scopeOf(namespace string) (key string, cached bool) {
	if _, named := m.byNamespace[namespace]; named {
		return namespace, true
	}
	_, cached = m.byNamespace[AllNamespaces]
	return AllNamespaces, cached
}

// informersFor returns the informers that cache a namespace. For AllNamespaces it returns all that have been made.
func (k *kind) informersFor(namespace string) ([]*informer, error) {
	m := k.members.Load()
	wantsAll := !k.namespaced || namespace == AllNamespaces
	switch key, cached := m.scopeOf(namespace); {
	case wantsAll && len(m.all) == 0 && !m.complete:
		return nil, errNotInUse
	case wantsAll:
		return m.all, nil
	case !hasNamespace(k.shard, namespace):
		return nil, otherShard(k.gvk, namespace)
	case cached && m.byNamespace[key] == nil:
		return nil, errNotInUse
	case cached:
		return m.byNamespace[key], nil
	case k.selected != nil:
		return nil, errNotSelected
	}
	return nil, unknownNamespace(k.gvk, slices.Collect(maps.Keys(m.byNamespace)))
}

// require makes the informer that caches a namespace. The others can wait: the program may have no rights there.
func (k *kind) require(namespace string) error {
	m := k.members.Load()
	if m.complete {
		return nil
	}
	key, cached := m.scopeOf(namespace)
	if !cached || m.byNamespace[key] != nil {
		return nil
	}
	return k.setMembers(func(namespace string) bool { return namespace == key })
}

// requireAll makes all informers of the kind.
func (k *kind) requireAll() error {
	if k.members.Load().complete {
		return nil
	}
	return k.updateMembers()
}

// updateMembers makes all informers that are missing, and stops those of namespaces that have left.
func (k *kind) updateMembers() error { return k.setMembers(func(string) bool { return true }) }

// setMembers is updateMembers, but makes only the informers that are needed.
func (k *kind) setMembers(needed func(namespace string) bool) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	old, next := k.members.Load(), &members{byNamespace: map[string][]*informer{}, complete: true, counted: map[int]float64{}}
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
		if member == nil && needed(sc.namespace) {
			i, err := k.newMember(sc)
			if err != nil {
				return fmt.Errorf("cache %s: %w", k.gvk, err)
			}
			member = []*informer{i}
		}
		next.complete = next.complete && member != nil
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
	select {
	case k.changed <- struct{}{}:
	default:
	}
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
		m := k.members.Load()
		informers := m.all
		for _, i := range informers {
			if !i.started {
				i.started = true
				work.Go(func() { i.run(ctx) })
			}
		}
		if m.complete && !isClosed(k.begun) {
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
	work.Go(func() { i.shared.RunWithContext(logr.NewContext(ctx, i.lister.health.log)) })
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

// hasListed reports whether the informers that the kind has now have listed their objects.
func (k *kind) hasListed() bool {
	if m := k.members.Load(); !m.complete {
		return !slices.ContainsFunc(m.all, func(i *informer) bool { return !isClosed(i.synced) && !isClosed(i.excused) })
	}
	return isClosed(k.synced)
}

// awaitListed waits until hasListed is true. It returns false if the kind is stopped or ctx is done before.
func (k *kind) awaitListed(ctx context.Context) bool {
	if m := k.members.Load(); !m.complete {
		return !slices.ContainsFunc(m.all, func(i *informer) bool { return !i.await(i.synced, k.stopped, ctx.Done()) }) || k.hasListed()
	}
	select {
	case <-k.synced:
	case <-k.stopped:
	case <-ctx.Done():
	}
	return isClosed(k.synced)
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

// hasIndexes reports whether the kind has all indexes that a List by a selector needs.
func (k *kind) hasIndexes(selector fields.Selector) bool {
	has := k.usersIndexes()
	return !slices.ContainsFunc(indexesFor(selector), func(name string) bool { return has[name] == nil })
}

func (k *kind) hasHandlers() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.registrations) > 0
}

func isClosed(c <-chan struct{}) bool { return toolscache.IsDone(checker{done: c}) }
