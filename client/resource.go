// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/dropfields"
	"github.com/wherry-dev/wherry/internal/restmapping"
)

// A resource describes the API resource that serves a kind.
type resource struct {
	kind       schema.GroupVersionKind
	prefix     string // path of the group and version, such as /apis/apps/v1
	name       string // plural name, such as deployments
	namespaced bool
	// client has the resource's rate limiter.
	client *rest.RESTClient
	// doubted is set if the kind must be looked up again.
	doubted atomic.Bool
	// noMatch is the mapper's error if that lookup has not found the kind.
	noMatch error
}

// maxDoubt is how long a request waits for discovery although the resource of its kind is known.
const maxDoubt = time.Second

// resourceCache remembers the resource of each kind that a client has used, because that is faster than asking
// the mapper. It has at most one entry per kind of the server.
type resourceCache struct {
	mapper     meta.RESTMapper
	config     *rest.Config
	httpClient *http.Client
	known      sync.Map // schema.GroupVersionKind → *resource
}

func newResourceCache(config *rest.Config, httpClient *http.Client, mapper meta.RESTMapper) *resourceCache {
	config = rest.CopyConfig(config)
	// The REST clients decode only failures. Each request brings its own content types and its encoded body.
	config.ContentType, config.NegotiatedSerializer = jsonType, metaSerializer()
	return &resourceCache{mapper: mapper, config: config, httpClient: recordAttempts(httpClient)}
}

// versionResetter is a RESTMapper that can be reset for one version. apiutil.NewDynamicRESTMapper returns one.
type versionResetter interface {
	ResetVersion(gv schema.GroupVersion)
}

// find returns the resource that serves a kind. It may send a request.
func (r *resourceCache) find(ctx context.Context, kind schema.GroupVersionKind) (*resource, error) {
	stored, _ := r.known.Load(kind)
	old, known := stored.(*resource)
	if known && !old.doubted.Load() {
		return old, nil
	}
	if known {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, maxDoubt)
		defer cancel()
	}
	mapping, err := restmapping.Lookup(ctx, r.mapper, kind)
	switch {
	case err == nil:
		return r.add(kind, mapping, old)
	case !known && meta.IsNoMatchError(err):
		return nil, err
	case !known:
		return nil, fmt.Errorf("find the API resource of %s: %w", kind, err)
	}
	// The resource may work although discovery does not.
	kept := &resource{kind: kind, prefix: old.prefix, name: old.name, namespaced: old.namespaced, client: old.client}
	if meta.IsNoMatchError(err) {
		kept.noMatch = err
	}
	r.known.Store(kind, kept)
	return kept, nil
}

// has reports whether a request was ever made for a kind.
func (r *resourceCache) has(kind schema.GroupVersionKind) bool {
	_, known := r.known.Load(kind)
	return known
}

// add remembers the resource of a kind in place of old, which may be nil.
func (r *resourceCache) add(kind schema.GroupVersionKind, mapping *meta.RESTMapping, old *resource) (*resource, error) {
	found := &resource{
		kind:       kind,
		name:       mapping.Resource.Resource,
		namespaced: mapping.Scope.Name() != meta.RESTScopeNameRoot,
		prefix:     "/apis/" + mapping.Resource.Group + "/" + mapping.Resource.Version,
	}
	if mapping.Resource.Group == "" {
		found.prefix = "/api/" + mapping.Resource.Version
	}
	if old != nil {
		found.client = old.client // a 404 must not refill the rate limiter
		r.known.Store(kind, found)
		return found, nil
	}
	config := rest.CopyConfig(r.config)
	config.GroupVersion = new(kind.GroupVersion())
	dropfields.Disable(config) // a live read must show in managedFields who owns each field
	var err error
	if found.client, err = rest.RESTClientForConfigAndClient(config, r.httpClient); err != nil {
		return nil, fmt.Errorf("create the REST client of %s: %w", kind, err)
	}
	kept, _ := r.known.LoadOrStore(kind, found)
	return kept.(*resource), nil
}

// doubt has a kind looked up again, after the server has answered that it does not serve its resource. The kind may
// be gone, or have come back with another resource name or scope.
func (r *resourceCache) doubt(missing *resource) {
	if m, ok := r.mapper.(versionResetter); ok {
		m.ResetVersion(missing.kind.GroupVersion())
	} else {
		meta.MaybeResetRESTMapper(r.mapper)
	}
	missing.doubted.Store(true)
}

// checkVersion returns a NoMatch error if the server no longer serves the kind of missing in that
// version, but does in another. It returns nil if discovery cannot tell. Call it after doubt.
func (r *resourceCache) checkVersion(ctx context.Context, missing *resource) error {
	kind, noMatch := missing.kind, missing.noMatch
	if noMatch == nil {
		// Don't wait long, because some servers answer like this for every object that does not exist.
		ctx, cancel := context.WithTimeout(ctx, maxDoubt)
		defer cancel()
		if _, noMatch = restmapping.Lookup(ctx, r.mapper, kind); !meta.IsNoMatchError(noMatch) {
			return nil
		}
	}

	anyVersion := kind.GroupKind().WithVersion("")
	other, err := restmapping.Lookup(ctx, r.mapper, anyVersion)
	if err == nil {
		// The mapper may remember that version from before the whole kind was removed.
		meta.MaybeResetRESTMapper(r.mapper)
		other, err = restmapping.Lookup(ctx, r.mapper, anyVersion)
	}
	if err != nil || other.GroupVersionKind.Version == kind.Version {
		return nil
	}
	return fmt.Errorf("%w: the server does not serve %s in %s, so use %s",
		noMatch, kind.Kind, kind.GroupVersion(), other.GroupVersionKind.GroupVersion())
}

// lookupFailed adds the request to an error of find. A NoMatch error stays as it is, because programs assert its type.
func (r *request) lookupFailed(err error) error {
	if meta.IsNoMatchError(err) {
		return err
	}
	return fmt.Errorf("%s: %w", r, err)
}

// restRequest returns req as a request of a REST client. req must have been validated.
func (r *resource) restRequest(client rest.Interface, req *request) *rest.Request {
	out := client.Verb(req.method).AbsPath(r.prefix).NamespaceIfScoped(req.namespace, r.namespaced).Resource(r.name)
	if req.name != "" && (req.verb != VerbCreate || req.subResource != "") { // the name of a new object is only in the body
		out.Name(req.name)
	}
	if req.subResource != "" {
		out.SubResource(req.subResource)
	}
	for name, values := range req.query {
		for _, value := range values {
			out.Param(name, value)
		}
	}
	if req.body != nil {
		out.SetHeader("Content-Type", req.bodyType).Body(req.body)
	}
	return out.SetHeader("Accept", req.accept)
}
