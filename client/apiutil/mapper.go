// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
)

// NewDynamicRESTMapper returns a RESTMapper that discovers the kinds of the server when they are needed. It
// sends no requests itself. config is copied; httpClient is required. All methods are safe for concurrent use.
//
// The first lookup reads the server's API groups from /api and /apis. Without aggregated discovery, a group is
// read when a lookup needs it. A lookup that finds nothing asks the server for its group and version; concurrent
// lookups share the request, and others do not wait for it. So a kind can be used as soon as its CRD is installed.
// A deleted kind stays known until its version is read again, or until the server responds to a client that uses
// the mapper with 404. A failed request makes the mapper forget nothing.
// If a CRD is created again with another scope or plural, restart the program.
//
// If the extension API server of a group is down, the other groups still work. A lookup that finds nothing for
// this reason returns an error that wraps ErrResourceDiscoveryFailed; meta.IsNoMatchError is false for it.
//
// A discovery request may take 70 s, and the config's rate applies, with a burst of 300. To change
// these limits, set Timeout, QPS, Burst or RateLimiter in config.
//
// In a large or distant cluster, the first lookup can take seconds. If the context of a client's
// call ends first, that call fails. The download goes on, so a later call succeeds.
//
// If a discovery request hangs, later calls that need discovery wait behind it. A call of a client
// or a cache returns when its context ends. But GetInformer and IndexField do wait if their context
// was cancelled before the call, which can delay a stop.
//
// For a kind that is not installed, each call asks the server again, and needs a timeout that
// leaves time for the response.
func NewDynamicRESTMapper(config *rest.Config, httpClient *http.Client) (meta.RESTMapper, error) {
	if config == nil {
		return nil, errors.New("create RESTMapper: config is nil")
	}
	if httpClient == nil {
		return nil, errors.New("create RESTMapper: httpClient is nil, use rest.HTTPClientFor(config)")
	}
	d, err := newDiscovery(config, httpClient)
	if err != nil {
		return nil, fmt.Errorf("create RESTMapper: %w", err)
	}
	m := &lazyMapper{discovery: d, locks: map[string]*documentLock{}}
	m.current.Store(newCatalog(nil, nil))
	return m, nil
}

// lazyMapper keeps what the server has told about its kinds.
type lazyMapper struct {
	discovery *discovery
	// requests counts the requests that have started, which gives each a number.
	requests atomic.Int64
	current  atomic.Pointer[catalog]

	// mu guards locks and changes of current. It is never held during a request.
	mu    sync.Mutex
	locks map[string]*documentLock // by path
}

var _ meta.ResettableRESTMapper = (*lazyMapper)(nil)

func (m *lazyMapper) update(change func(*catalog) *catalog) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.current.Store(change(m.current.Load()))
}

func (m *lazyMapper) mark(selected func(schema.GroupVersion) bool, unread bool) {
	m.update(func(c *catalog) *catalog { return newCatalog(c.roots, c.marked(selected, unread)) })
}

// noContext is used by the methods of the RESTMapper interface, which have no context. discoveryTimeout still
// applies.
var noContext = context.Background()

// lookupResource looks up a partial resource. Without a group it can be in any, and the core group comes first.
func lookupResource[T any](m *lazyMapper, r schema.GroupVersionResource, find func(*catalog) (T, error)) (T, error) {
	found, err := lookup(noContext, m, newQuery(r.Group, r.Version), find)
	if r.Group == "" && meta.IsNoMatchError(err) {
		return lookup(noContext, m, newQuery(anyNamedGroup, r.Version), find)
	}
	return found, err
}

// Reset makes the next lookups ask the server again.
func (m *lazyMapper) Reset() {
	m.update(func(c *catalog) *catalog {
		return newCatalog(nil, c.marked(func(schema.GroupVersion) bool { return true }, true))
	})
}

// ResetVersion makes the next lookup in one version ask the server again. Clients call it after a 404.
func (m *lazyMapper) ResetVersion(gv schema.GroupVersion) {
	m.mark(newQuery(gv.Group, gv.Version).covers, true)
}

func (m *lazyMapper) KindFor(r schema.GroupVersionResource) (schema.GroupVersionKind, error) {
	return lookupResource(m, r, func(c *catalog) (schema.GroupVersionKind, error) { return c.all.KindFor(r) })
}

func (m *lazyMapper) KindsFor(r schema.GroupVersionResource) ([]schema.GroupVersionKind, error) {
	return lookupResource(m, r, func(c *catalog) ([]schema.GroupVersionKind, error) { return c.all.KindsFor(r) })
}

func (m *lazyMapper) ResourceFor(r schema.GroupVersionResource) (schema.GroupVersionResource, error) {
	return lookupResource(m, r, func(c *catalog) (schema.GroupVersionResource, error) { return c.all.ResourceFor(r) })
}

func (m *lazyMapper) ResourcesFor(r schema.GroupVersionResource) ([]schema.GroupVersionResource, error) {
	return lookupResource(m, r, func(c *catalog) ([]schema.GroupVersionResource, error) { return c.all.ResourcesFor(r) })
}

func (m *lazyMapper) RESTMapping(kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	return m.RESTMappingWithContext(noContext, kind, versions...)
}

// RESTMappingWithContext is RESTMapping, but returns when ctx ends. The discovery of an unknown
// kind then goes on, for later lookups.
func (m *lazyMapper) RESTMappingWithContext(ctx context.Context, kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	return lookup(ctx, m, newQuery(kind.Group, versions...), func(c *catalog) (*meta.RESTMapping, error) { return c.mapping(kind, versions) })
}

func (m *lazyMapper) RESTMappings(kind schema.GroupKind, versions ...string) ([]*meta.RESTMapping, error) {
	return lookup(noContext, m, newQuery(kind.Group, versions...), func(c *catalog) ([]*meta.RESTMapping, error) { return c.all.RESTMappings(kind, versions...) })
}

func (m *lazyMapper) ResourceSingularizer(name string) (string, error) {
	// The lookup discovers the resource: the singularizer's own errors do not tell that it found no match.
	if _, err := m.ResourcesFor(schema.GroupVersionResource{Resource: name}); err != nil {
		return name, err
	}
	return m.current.Load().all.ResourceSingularizer(name)
}
