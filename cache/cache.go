// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/sharding"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/cacheapi"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
)

// Cache reads objects from memory and gives access to the informers that keep them up to date. It is safe for concurrent
// use.
type Cache interface {
	// Reader reads from memory. Before the cache is started, reads fail with ErrCacheNotStarted. The first read of a kind
	// waits until its objects are listed, for at most two minutes; after that it fails with an error for which
	// apierrors.IsTimeout is true. If the server refuses the list, the read fails at once with the server's error.
	client.Reader

	// Informers keep the cache up to date and call event handlers.
	Informers
}

// The types of package cacheapi, under the names they are used by.
type (
	Informers          = cacheapi.Informers
	Informer           = cacheapi.Informer
	InformerGetOptions = cacheapi.InformerGetOptions
	InformerGetOption  = cacheapi.InformerGetOption
)

// BlockUntilSynced sets whether GetInformer waits until the informer has listed its objects. By default it does.
func BlockUntilSynced(shouldBlock bool) InformerGetOption {
	return cacheapi.BlockUntilSynced(shouldBlock)
}

// NewCacheFunc creates a cache.
type NewCacheFunc func(config *rest.Config, opts Options) (Cache, error)

// New creates a cache of the objects of an API server. The cache is empty until it is started. New sends no requests, except
// for discovery if ByObject has namespaces. It copies config and opts.
func New(config *rest.Config, opts Options) (Cache, error) {
	c, err := newCache(config, opts)
	if err != nil {
		return nil, fmt.Errorf("make a cache: %w", err)
	}
	return c, nil
}

// informerCache is the Cache that New makes.
type informerCache struct {
	config            *rest.Config
	http              *http.Client
	scheme            *runtime.Scheme
	mapper            meta.RESTMapper
	settings          *settings
	shard             func(schema.GroupVersionKind, bool) (sharding.Selector, error) // nil for all objects
	through           *readThrough                                                   // nil if all kinds are cached
	selected          *informer                                                      // of the namespaces of NamespaceSelector, or nil
	skipForbidden     bool
	strict            bool
	watchErrorHandler toolscache.WatchErrorHandlerWithContext
	newInformer       func(toolscache.ListerWatcher, runtime.Object, time.Duration, toolscache.Indexers) toolscache.SharedIndexInformer // nil for client-go's
	stopUnusedAfter   time.Duration
	log               logr.Logger
	advised           sync.Map // the advice that readError has logged
	optional          sync.Map // the kinds of MarkOptional

	mu      sync.RWMutex
	kinds   map[kindKey]*kind
	ctx     context.Context // nil until started
	started chan struct{}
	running sync.WaitGroup // kinds; nothing is added once ctx is done

	earlyIndexes map[earlyIndex]client.IndexerFunc // guarded by mu
}

var (
	_ Cache                = (*informerCache)(nil)
	_ client.WriteObserver = (*informerCache)(nil)
)

func newCache(config *rest.Config, opts Options) (*informerCache, error) {
	if config == nil {
		return nil, errors.New("the config must not be nil")
	}
	c := &informerCache{
		config: rest.CopyConfig(config), http: opts.HTTPClient, scheme: opts.Scheme, mapper: opts.Mapper,
		shard: opts.Shard, strict: opts.ReaderFailOnMissingInformer, watchErrorHandler: opts.DefaultWatchErrorHandler,
		newInformer: opts.NewInformer, stopUnusedAfter: opts.StopUnusedInformersAfter, log: log.Log.WithName("cache"),
		kinds: map[kindKey]*kind{}, started: make(chan struct{}), skipForbidden: opts.SkipForbiddenNamespaces,
		earlyIndexes: map[earlyIndex]client.IndexerFunc{},
	}
	if c.config.UserAgent == "" {
		c.config.UserAgent = rest.DefaultKubernetesUserAgent()
	}
	if strings.Contains(c.config.ContentType+c.config.AcceptContentTypes, runtime.ContentTypeCBOR) {
		c.config.ContentType, c.config.AcceptContentTypes = "", "" // the cache decodes protobuf and JSON
	}
	var err error
	if c.http == nil {
		if c.http, err = rest.HTTPClientFor(c.config); err != nil {
			return nil, err
		}
	}
	if c.scheme == nil {
		c.scheme = apiutil.DefaultScheme()
	}
	if c.mapper == nil {
		if c.mapper, err = apiutil.NewDynamicRESTMapper(c.config, c.http); err != nil {
			return nil, err
		}
	}
	if c.settings, err = newSettings(&opts, c.scheme); err != nil {
		return nil, err
	}
	if opts.NamespaceSelector != nil {
		if c.selected, err = c.selectNamespaces(opts.NamespaceSelector); err != nil {
			return nil, err
		}
	}
	return c, c.settings.check(c.mapper)
}

// spread varies a resync period by up to 10 %, so that kinds are not resynced all at the same time.
func (c *informerCache) spread(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (0.9 + 0.2*rand.Float64()))
}

// Get reads the object with the given key into obj.
func (c *informerCache) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	k, err := c.kindToRead(obj, nil)
	if err == nil {
		err = k.require(key.Namespace)
	}
	if err != nil {
		return err
	}
	defer c.afterRead(k)
	if err = k.get(ctx, key, obj, opts); err != nil {
		return c.readError(ctx, k.checkMissing(ctx, key, err), "get: "+key.String(), key.Namespace)
	}
	return nil
}

// List reads the objects that opts select into list.
func (c *informerCache) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	var o client.ListOptions
	o.ApplyOptions(opts)
	k, err := c.kindToRead(list, &o)
	if err != nil {
		return err
	}
	if o.Namespace == AllNamespaces {
		err = k.requireAll()
	} else {
		err = k.require(o.Namespace)
	}
	if err != nil {
		return err
	}
	defer c.afterRead(k)
	if err := c.through.borrowIndexes(ctx, k, list, &o); err != nil {
		return err
	}
	if observer, ok := k.shard.(shardObserver); ok {
		observer.Listed(ctx, o.Namespace)
	}
	return c.readError(ctx, k.list(ctx, list, &o), "list: "+o.Namespace, o.Namespace)
}

// kindToRead returns the kind for a read into an object or, with options, a list. If it is not cached yet, kindToRead adds it.
func (c *informerCache) kindToRead(target runtime.Object, list *client.ListOptions) (*kind, error) {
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
	if k == nil && c.strict && !c.isOptional(key.gvk) {
		return nil, &ErrResourceNotCached{GVK: key.gvk}
	}
	select {
	case <-c.started:
	default:
		if _, err := c.mapper.RESTMapping(key.gvk.GroupKind(), key.gvk.Version); meta.IsNoMatchError(err) {
			return nil, err // programs find out in this way whether a kind is installed
		}
		return nil, &ErrCacheNotStarted{}
	}
	switch {
	case k != nil:
		return k, nil
	case c.through != nil:
		return c.kindThrough(key, target)
	}
	return c.ensureKind(key, target)
}

// keyOf returns the kind and form of an object.
func (c *informerCache) keyOf(obj runtime.Object) (kindKey, error) {
	gvk, err := apiutil.GVKForObject(obj, c.scheme)
	return kindKey{gvk, apiutil.FormOf(obj)}, err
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
	if key.form != apiutil.Metadata || len(indexesFor(selector)) == 0 {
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
	return c.ownKind(kindKey{key.gvk, apiutil.Typed})
}

// ensureKind returns a kind. If it is not cached yet, ensureKind creates it, and starts it if the cache is started. target is an
// object or a list of the kind, in the form of key.
func (c *informerCache) ensureKind(key kindKey, target runtime.Object) (*kind, error) {
	if k := c.ownKind(key); k != nil {
		return k, nil
	}
	made, err := c.makeKind(key, target)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := c.kinds[key]; k != nil {
		return k, nil
	}
	c.kinds[key] = made
	c.addEarlyIndexes()
	return made, c.startKind(made)
}

// ensureWholeKind is ensureKind, and makes the informers of all the kind's namespaces.
func (c *informerCache) ensureWholeKind(key kindKey, target runtime.Object) (*kind, error) {
	k, err := c.ensureKind(key, target)
	if err != nil {
		return nil, err
	}
	return k, k.requireAll()
}

// makeKind returns a new kind, which the cache does not know yet.
func (c *informerCache) makeKind(key kindKey, target runtime.Object) (*kind, error) {
	mapping, err := c.mapper.RESTMapping(key.gvk.GroupKind(), key.gvk.Version)
	if meta.IsNoMatchError(err) {
		return nil, err // as it is: programs assert its type
	}
	if err != nil {
		return nil, fmt.Errorf("cache %s: %w", key.gvk, err)
	}
	example, err := exampleOf(target, key, c.scheme)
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
		return fmt.Errorf("cache %s: %w", k.gvk, errStopped)
	}
	c.running.Go(func() { k.run(c.ctx) })
	return nil
}

// GetInformer returns the informer of obj's kind.
func (c *informerCache) GetInformer(ctx context.Context, obj client.Object, opts ...InformerGetOption) (Informer, error) {
	key, err := c.keyOf(obj)
	if err != nil {
		return nil, err
	}
	return c.getInformer(ctx, key, obj, opts)
}

// GetInformerForKind returns the typed informer of a kind that the scheme knows.
func (c *informerCache) GetInformerForKind(ctx context.Context, gvk schema.GroupVersionKind, opts ...InformerGetOption) (Informer, error) {
	obj, err := c.scheme.New(gvk)
	if err != nil {
		return nil, err // as it is: runtime.IsNotRegisteredError does not unwrap
	}
	return c.getInformer(ctx, kindKey{gvk, apiutil.FormOf(obj)}, obj, opts)
}

func (c *informerCache) getInformer(ctx context.Context, key kindKey, obj runtime.Object, opts []InformerGetOption) (Informer, error) {
	var o InformerGetOptions
	for _, opt := range opts {
		opt(&o)
	}
	k, err := c.ensureWholeKind(key, obj)
	if err != nil {
		return nil, err
	}
	k.requests.Add(1)
	select {
	case <-c.started:
		if o.BlockUntilSynced != nil && !*o.BlockUntilSynced {
			break
		}
		if _, err := k.syncedInformers(ctx, AllNamespaces); err != nil {
			return nil, err
		}
		select { // k.synced is closed soon after
		case <-k.synced:
		case <-k.stopped:
		}
	default:
	}
	if i := k.onlyInformer(); i != nil {
		return sharedInformer{kindInformer{k}, clientGoInformer{i.shared}, c}, nil
	}
	return kindInformer{k}, nil
}

// NeedLeaderElection returns false: a manager runs its caches in every replica.
func (*informerCache) NeedLeaderElection() bool { return false }

// IndexField adds an index. It does not wait until the kind's objects are listed.
func (c *informerCache) IndexField(_ context.Context, obj client.Object, field string, values client.IndexerFunc) error {
	key, err := c.keyOf(obj)
	if err != nil {
		return err
	}
	if values == nil {
		return fmt.Errorf("index %s by field %q: the function is nil", key.gvk, field)
	}
	k, err := c.ensureWholeKind(key, obj)
	if meta.IsNoMatchError(err) && c.isOptional(key.gvk) {
		return c.indexLater(earlyIndex{key, field}, values)
	}
	if err != nil {
		return err
	}
	return k.indexField(field, values)
}

// RemoveInformer stops the informer of obj's kind and removes it from the cache.
func (c *informerCache) RemoveInformer(_ context.Context, obj client.Object) error {
	key, err := c.keyOf(obj)
	if err == nil {
		c.removeKind(key, nil)
	}
	return err
}
