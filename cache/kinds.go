// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/sharding"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// kindToRead returns the kind for a read into an object or, with options, a list. If it is not cached yet, kindToRead adds it.
func (c *informerCache) kindToRead(ctx context.Context, target runtime.Object, list *client.ListOptions) (*kind, error) {
	key, err := c.keyOf(target)
	if err != nil {
		return nil, err
	}

	var k *kind
	if list != nil {
		key.gvk = apiutil.ItemKind(key.gvk)
		k = c.findKindToList(key, list.FieldSelector)
	} else {
		k = c.findKind(key)
	}
	if k == nil && c.strict && !c.optional.has(key.gvk) {
		return nil, &ErrResourceNotCached{GVK: key.gvk}
	}

	select {
	case <-c.started:
	default:
		if _, err := c.mappingOf(ctx, key.gvk); meta.IsNoMatchError(err) {
			return nil, err // programs find out in this way whether a kind is installed
		}
		return nil, &ErrCacheNotStarted{}
	}

	switch {
	case k != nil:
		return k, nil
	case c.through != nil:
		return c.through.kindFor(ctx, c, key, target)
	}
	return c.ensureKind(ctx, key, target)
}

// keyOf returns the kind and form of an object.
func (c *informerCache) keyOf(obj runtime.Object) (kindKey, error) {
	gvk, err := apiutil.GVKForObject(obj, c.informers.config.Scheme)
	return kindKey{gvk: gvk, form: apiutil.FormOf(obj)}, err
}

// ownKind returns a kind if it is cached in that form, or nil.
func (c *informerCache) ownKind(key kindKey) *kind {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.kinds[key]
}

// findKind returns the kind that answers reads, or nil. Metadata that is not cached is read from the typed objects, if that gives
// the same result.
func (c *informerCache) findKind(key kindKey) *kind {
	if k := c.ownKind(key); k != nil {
		return k
	}
	if typed := c.typedKindFor(key); typed != nil && typed.hasPlainMetadata.Load() {
		return typed
	}
	return nil
}

// findKindToList is findKind for a List. Metadata may be selected by an index that only the typed objects have.
func (c *informerCache) findKindToList(key kindKey, selector fields.Selector) *kind {
	if key.form != apiutil.Metadata || len(store.IndexesFor(selector)) == 0 {
		return c.findKind(key)
	}
	answers := func(k *kind) bool { return k != nil && k.hasIndexes(selector) }
	own, typed := c.ownKind(key), c.typedKindFor(key)
	if !answers(own) && answers(typed) {
		return typed
	}
	return own
}

// typedKindFor returns the typed kind for a key of metadata, or nil if it is not cached or has other settings.
func (c *informerCache) typedKindFor(key kindKey) *kind {
	if key.form != apiutil.Metadata || c.settings.separatesMetadata(key.gvk) {
		return nil
	}
	return c.ownKind(kindKey{gvk: key.gvk, form: apiutil.Typed})
}

// ensureKind returns a kind. If it is not cached yet, ensureKind creates it, and starts it if the cache is started. target is an
// object or a list of the kind, in the form of key.
func (c *informerCache) ensureKind(ctx context.Context, key kindKey, target runtime.Object) (*kind, error) {
	if k := c.ownKind(key); k != nil {
		return k, nil
	}
	made, err := c.makeKind(ctx, key, target)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := c.kinds[key]; k != nil {
		return k, nil
	}
	c.kinds[key] = made
	c.linkForms(key.gvk.GroupKind())
	c.optional.addEarlyIndexes(c.kinds)
	return made, c.startKind(made)
}

// ensureWholeKind is ensureKind, and makes the informers of all the kind's namespaces.
func (c *informerCache) ensureWholeKind(ctx context.Context, key kindKey, target runtime.Object) (*kind, error) {
	ctx, cancel := setupContext(ctx)
	defer cancel()
	k, err := c.ensureKind(ctx, key, target)
	if err != nil {
		return nil, err
	}
	return k, k.requireAll()
}

// makeKind returns a new kind, which the cache does not know yet.
func (c *informerCache) makeKind(ctx context.Context, key kindKey, target runtime.Object) (*kind, error) {
	mapping, err := c.mappingOf(ctx, key.gvk)
	if meta.IsNoMatchError(err) {
		return nil, err // as it is: programs assert its type
	}
	if err != nil {
		return nil, fmt.Errorf("cache %s: %w", key.gvk, err)
	}
	example, err := exampleOf(target, key, c.informers.config.Scheme)
	if err != nil {
		return nil, err
	}
	made, err := c.newKind(key, example, mapping)
	if err != nil {
		return nil, fmt.Errorf("cache %s: %w", key.gvk, err)
	}
	return made, nil
}

// startKind runs a kind if the cache is started. The caller holds mu.
func (c *informerCache) startKind(k *kind) error {
	switch {
	case c.ctx == nil:
		return nil
	case c.ctx.Err() != nil:
		k.stop()
		return fmt.Errorf("cache %s: %w", k.gvk, listwatch.ErrAbandoned)
	}
	c.running.Go(func() { k.run(c.ctx) })
	return nil
}

// removeKind stops and removes the kind under a key. If only is not nil, it does so only if that is the kind.
func (c *informerCache) removeKind(key kindKey, only *kind) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := c.kinds[key]; k != nil && (only == nil || k == only) {
		delete(c.kinds, key)
		c.linkForms(key.gvk.GroupKind())
		k.otherForms.Store(nil)
		k.stop()
	}
}

// allKinds returns the kinds that are cached now.
func (c *informerCache) allKinds() []*kind {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Collect(maps.Values(c.kinds))
}

// allInformers returns the informers of all kinds, and that of the selected namespaces.
func (c *informerCache) allInformers() (all []*informer) {
	if c.selected != nil {
		all = append(all, c.selected)
	}
	for _, k := range c.allKinds() {
		all = append(all, k.informers()...)
	}
	return all
}

// newKind makes a kind. Unless it follows selected namespaces, it has no informers yet. example is an empty object of the kind in the
// form to be cached. No request is sent.
func (c *informerCache) newKind(key kindKey, example runtime.Object, mapping *meta.RESTMapping) (*kind, error) {
	k := &kind{
		kindKey: key, mapping: mapping, namespaced: mapping.Scope.Name() == meta.RESTScopeNameNamespace,
		registrations: map[*registration]bool{}, indexers: toolscache.Indexers{},
		changed: make(chan struct{}, 1), begun: make(chan struct{}), synced: make(chan struct{}), stopped: make(chan struct{}),
	}
	k.stop = sync.OnceFunc(func() { close(k.stopped) })

	var err error
	if k.shard, err = c.shardOf(key.gvk, k.namespaced); err != nil {
		return nil, err
	}
	if key.forLiveReads && !dividesNamespaces(k.shard) {
		k.shard = nil // a live read finds the objects of all shards
	}
	if k.namespaced && c.settings.byObject(key.gvk, key.form).Namespaces == nil {
		k.selected = c.selected
	}

	k.scopes = func(selected []string) []listwatch.Scope {
		return c.settings.scopes(key, k.namespaced, selected)
	}
	k.newInformer = func(sc listwatch.Scope) (*informer, error) {
		return c.informers.make(example, key.gvk, mapping, sc, &k.kept)
	}

	k.members.Store(&members{})
	_, hasObjectMeta := example.(metav1.ObjectMetaAccessor)
	k.hasPlainMetadata.Store(hasObjectMeta && c.informers.config.NewInformer == nil && !c.settings.transforms(key.gvk, key.form, k.namespaced))
	return k, k.setMembers(func(string) bool { return k.selected != nil })
}

// shardOf returns which objects of a kind the options select by hash, or nil for all.
func (c *informerCache) shardOf(gvk schema.GroupVersionKind, namespaced bool) (sharding.Selector, error) {
	if c.shard == nil {
		return nil, nil
	}
	shard, err := c.shard(gvk, namespaced)
	if err != nil || shard == nil || shard.Empty() {
		return nil, err
	}
	if _, err := shard.Matches(&metav1.PartialObjectMetadata{}); err != nil {
		return nil, fmt.Errorf("the shard selector %q is invalid: %w", shard, err)
	}
	return shard, nil
}
