// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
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

// follows reports whether the members are those of the latest selected namespaces.
func (m *members) follows(selected *informer) bool {
	return m.selectedAt != "" && m.selectedAt == selected.source.Version()
}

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
		next.selectedAt = k.selected.source.Version()
		selected = k.selected.store.Keys()
	}

	for _, sc := range k.scopes(selected) {
		if sc.Namespace != AllNamespaces && !hasNamespace(k.shard, sc.Namespace) {
			continue
		}
		member := old.byNamespace[sc.Namespace]
		if member == nil && needed(sc.Namespace) {
			i, err := k.newMember(sc)
			if err != nil {
				return fmt.Errorf("cache %s: %w", k.gvk, err)
			}
			member = []*informer{i}
		}
		next.complete = next.complete && member != nil
		next.all, next.byNamespace[sc.Namespace] = append(next.all, member...), member
	}

	// Informers that were not taken over have lost their namespace.
	for _, i := range old.all {
		if next.byNamespace[i.scope.Namespace] == nil {
			close(i.left)
			addCounters(i, next.counted)
			for r := range k.registrations {
				delete(r.parts, i)
			}
		}
	}

	// Only kind.run starts informers. One pending signal is enough for it.
	k.members.Store(next)
	select {
	case k.changed <- struct{}{}:
	default:
	}
	return nil
}

// newMember makes an informer with the kind's indexes and handlers. The caller holds mu.
func (k *kind) newMember(sc listwatch.Scope) (*informer, error) {
	sc.Shard = k.shard
	i, err := k.newInformer(sc)
	if err != nil {
		return nil, err
	}
	for r := range k.registrations {
		if err := r.addTo(i); err != nil {
			return nil, err
		}
	}
	return i, i.store.AddIndexers(k.indexers)
}

// memberChanges yields when the kind's first informers are known, and then whenever it may have new ones, until ctx is done.
func (k *kind) memberChanges(ctx context.Context) iter.Seq[struct{}] {
	return func(yield func(struct{}) bool) {
		if k.selected == nil {
			for yield(struct{}{}) {
				select {
				case <-k.changed:
				case <-ctx.Done():
					return
				}
			}
			return
		}

		// Events may be merged, because each update reads all selected namespaces.
		changed := make(chan struct{}, 1)
		notify := func(any) {
			select {
			case changed <- struct{}{}:
			default:
			}
		}
		r, err := k.selected.source.Informer().AddEventHandlerWithResyncPeriod(toolscache.ResourceEventHandlerFuncs{AddFunc: notify, DeleteFunc: notify}, 0)
		if err != nil {
			return // the cache has stopped
		}
		defer func() { _ = k.selected.source.Informer().RemoveEventHandler(r) }()

		for next := k.selected.synced; k.selected.await(next, ctx.Done(), nil); next = changed {
			if err := k.updateMembers(); err != nil {
				k.selected.log.Error(err, "A selected namespace cannot be cached", "for", k.gvk.String())
			}
			if !yield(struct{}{}) {
				return
			}
		}
	}
}

// informersToRead is informersFor with the latest selected namespaces: the event of one kind may lead to a read of another
// before that has followed.
func (k *kind) informersToRead(ctx context.Context, namespace string) ([]*informer, error) {
	if k.selected != nil && !k.members.Load().follows(k.selected) {
		if err := k.selected.waitForSync(ctx, k.stopped); err != nil {
			return nil, fmt.Errorf("find the namespaces of NamespaceSelector: %w", err)
		}
		if err := k.updateMembers(); err != nil {
			return nil, err
		}
	}
	return k.informersFor(namespace)
}
