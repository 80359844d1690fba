// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// The RESTMapper answers lookups from its catalog, an in-memory copy of the server's discovery
// documents. This file fills the catalog on demand.
//
// There are two levels of documents. The root documents, /api and /apis, list the API groups and
// their versions. Each version has a document of its own that lists its resources. With aggregated
// discovery, the roots contain the resources too.
//
// The code here decides which documents a lookup needs, and fetch.go sends the requests.

// newVersionsTimeout limits the search for new versions of a group, after none of its known
// versions had the wanted kind.
const newVersionsTimeout = time.Second

// anyNamedGroup is the group of a query for all groups under /apis.
const anyNamedGroup = "*"

// errNoGroups is returned in place of a NoMatch error if the server lists no API groups at all.
// Such a response does not prove that a kind is missing.
var errNoGroups = errors.New("the server lists no API groups: check that the kubeconfig points to an API server")

var errAbandoned = errors.New("stopped waiting for discovery")

// A query selects the group versions in which a lookup can find a match.
type query struct {
	group    string
	versions []string // none means all
}

// newQuery returns a query for the given versions of group. An empty version selects all versions.
func newQuery(group string, versions ...string) query {
	if slices.Contains(versions, "") {
		versions = nil
	}
	return query{group, versions}
}

func (q query) covers(gv schema.GroupVersion) bool {
	matchesWildcard := q.group == anyNamedGroup && gv.Group != ""
	inGroup := gv.Group == q.group || matchesWildcard
	return inGroup && (len(q.versions) == 0 || slices.Contains(q.versions, gv.Version))
}

// exact reports whether q names a single group and its versions. For any other query, only the root
// document can tell which versions to read.
func (q query) exact() bool { return len(q.versions) > 0 && q.group != anyNamedGroup }

// isLoadedIn reports whether c has the root document and every version that q covers.
func (q query) isLoadedIn(c *catalog) bool {
	return c.hasRoot(apiPath(q.group)) && !slices.ContainsFunc(c.unread, q.covers)
}

// lookup answers one question to the RESTMapper. find searches a catalog for the answer, and q
// describes the group versions in which it can be.
//
// Usually the current catalog has the answer. If it has no match, or has not loaded everything that
// q covers, lookup refreshes it from the server and calls find again.
func lookup[T any](ctx context.Context, m *lazyMapper, q query, find func(*catalog) (T, error)) (T, error) {
	if c := m.current.Load(); q.isLoadedIn(c) {
		if found, err := find(c); !meta.IsNoMatchError(err) {
			return found, err
		}
	}

	r := refresh{
		mapper:         m,
		query:          q,
		requestsBefore: m.requests.Load(),
		isAnswered: func() bool {
			c := m.current.Load()
			_, err := find(c)
			return q.isLoadedIn(c) && !meta.IsNoMatchError(err)
		},
	}
	var refreshErr error
	if _, err := find(m.current.Load()); err == nil {
		// There is an older match to fall back on, so the refresh need not outlive ctx.
		refreshErr = r.run(ctx)
	} else {
		refreshErr = r.runDetached(ctx)
	}

	found, err := find(m.current.Load())
	switch {
	case refreshErr == nil:
		return found, err
	case err == nil:
		// The refresh failed, so fall back on the match that we already had. Also mark the query's
		// versions as read, so that later lookups don't each wait for a server that is down.
		m.mark(q.covers, false)
		return found, nil
	default:
		// Callers take a NoMatch error as proof that the kind does not exist, and a failed refresh
		// has not proved that.
		return found, refreshErr
	}
}

// A refresh reads the discovery documents that one lookup needs. Concurrent refreshes all update
// the mapper's catalog, so it can change between any two steps.
type refresh struct {
	mapper *lazyMapper
	query  query

	// requestsBefore is how many requests the mapper had started when the refresh began.
	requestsBefore int64

	// isAnswered reports whether the current catalog answers the lookup.
	isAnswered func() bool

	// abandoned is closed when the caller of runDetached has stopped waiting.
	abandoned <-chan struct{}
}

// isFresh reports whether the request with the given number started after the refresh began. The
// response to an older request may lack a kind that was installed just before the lookup.
func (r *refresh) isFresh(request int64) bool { return request > r.requestsBefore }

// runDetached calls run in a goroutine and waits until it returns or ctx ends. If ctx ends first,
// the requests continue under their own timeouts, because otherwise a discovery that takes longer
// than every caller's timeout would never finish.
func (r *refresh) runDetached(ctx context.Context) error {
	if ctx.Done() == nil || ctx.Err() != nil {
		return r.run(ctx)
	}

	r.abandoned = ctx.Done()
	result := make(chan error, 1)
	go func() { result <- r.run(context.WithoutCancel(ctx)) }()
	select {
	case err := <-result:
		if err == nil || ctx.Err() == nil {
			return err
		}
	case <-ctx.Done():
	}

	// Make errors.Is match both the context's error and its cause.
	if cause := context.Cause(ctx); !errors.Is(cause, ctx.Err()) {
		return fmt.Errorf("%w: %w: %w", errAbandoned, cause, ctx.Err())
	}
	return fmt.Errorf("%w: %w", errAbandoned, context.Cause(ctx))
}

// run updates the catalog step by step until the catalog can answer the lookup. It returns nil if
// the catalog ends up with either the answer or proof that there is no match.
func (r *refresh) run(ctx context.Context) error {
	if err := r.readMissingRoots(ctx); err != nil {
		return err
	}
	before := r.mapper.current.Load()
	if r.isAnswered() {
		return nil
	}

	// Try the versions that the catalog or the query already names.
	var knownVersions []schema.GroupVersion
	if !r.startsAtRoot(before) {
		knownVersions = r.versionsToRead()
	}
	versionErrs := r.readVersions(ctx, knownVersions)
	if len(versionErrs) > 0 {
		return r.failure(versionErrs)
	}
	if r.isAnswered() {
		return nil
	}

	// The root may list new versions, or confirm that a version is gone.
	if err := r.rereadRoot(ctx, before, knownVersions); err != nil {
		return err
	}
	if r.isAnswered() {
		return nil
	}

	// Try the new versions, unless the query is exact and so already names every version it accepts.
	var newVersions []schema.GroupVersion
	if !r.query.exact() {
		newVersions = r.versionsToRead()
	}
	versionErrs = r.readVersions(ctx, newVersions)
	return r.failure(versionErrs)
}

// readMissingRoots reads each root document that the catalog lacks, whichever group the query is
// for. With aggregated discovery, later lookups can then find every listed kind without a request.
func (r *refresh) readMissingRoots(ctx context.Context) error {
	for _, path := range []string{corePath, namedPath} {
		isMissing := func() bool { return !r.mapper.current.Load().hasRoot(path) }
		if err := r.readRoot(ctx, path, isMissing); err != nil {
			return err
		}
	}
	return nil
}

// rereadRoot fetches the root document of the query's group again, if that could still change the
// result. triedVersions are the versions that the refresh has just read, and before is a snapshot
// of the catalog from before that step.
func (r *refresh) rereadRoot(ctx context.Context, before *catalog, triedVersions []schema.GroupVersion) error {
	path := apiPath(r.query.group)
	needed := func() bool { return r.needsRoot(before) }
	if len(triedVersions) == 0 || r.lostVersion(before) {
		return r.readRoot(ctx, path, needed)
	}

	// This is only a search for new versions. If it fails, the responses for the known versions
	// decide the lookup.
	ctx, cancel := context.WithTimeout(ctx, newVersionsTimeout)
	defer cancel()
	_ = r.readRoot(ctx, path, needed)
	return nil
}

// startsAtRoot reports whether to skip the known versions and read the root document first. For a
// query across all groups, that saves requests. It is also necessary if the group may have changed,
// because only the root says which version is now preferred.
func (r *refresh) startsAtRoot(c *catalog) bool {
	if r.query.group == anyNamedGroup {
		return true
	}
	if r.query.exact() {
		return false
	}

	return slices.ContainsFunc(c.versions, func(v version) bool {
		kindsAreInDoubt := v.unread && v.kinds != nil
		mayHaveChanged := v.unlisted || kindsAreInDoubt
		return mayHaveChanged && r.query.covers(v.name)
	})
}

// needsRoot reports whether the root document must be read again. A query that is not exact needs
// it to find new versions. An exact query needs it only to confirm that a version is gone, because
// one stray 404 must not remove a version that an aggregated root still lists.
func (r *refresh) needsRoot(before *catalog) bool {
	c := r.mapper.current.Load()
	lastRoot := c.roots[apiPath(r.query.group)]
	if r.isFresh(lastRoot.request) || r.isAnswered() {
		return false
	}
	if !r.query.exact() {
		return true
	}
	return lastRoot.aggregated && r.lostVersion(before)
}

// lostVersion reports whether a version that the query covers is present in before but missing from
// the current catalog.
func (r *refresh) lostVersion(before *catalog) bool {
	c := r.mapper.current.Load()
	return slices.ContainsFunc(before.versions, func(v version) bool {
		return r.query.covers(v.name) && c.byName[v.name] == nil
	})
}

// failure returns the error for a refresh that found no match but cannot rule one out. It returns
// nil if the lookup is answered, or if the server certainly has no match.
//
// versionErrs holds the errors from reading versions. failure adds an error for each stale version,
// meaning one whose extension API server is unreachable.
func (r *refresh) failure(versionErrs ErrResourceDiscoveryFailed) error {
	if r.isAnswered() {
		return nil
	}

	c := r.mapper.current.Load()
	for _, v := range c.versions {
		if v.stale && r.query.covers(v.name) && versionErrs[v.name] == nil {
			versionErrs[v.name] = errStale
		}
	}

	switch {
	case len(versionErrs) > 0:
		// Keep this text, because programs match on it.
		return fmt.Errorf("failed to get API group resources: %w", &versionErrs)
	case len(c.versions) == 0:
		return errNoGroups
	}
	return nil
}

// versionsToRead returns the versions that the query covers, except those that the server has
// reported on since the lookup began.
func (r *refresh) versionsToRead() []schema.GroupVersion {
	c := r.mapper.current.Load()
	var names []schema.GroupVersion
	for _, v := range c.versions {
		if r.query.covers(v.name) && !r.isFresh(v.request) {
			names = append(names, v.name)
		}
	}

	// An exact query may name versions that the catalog lacks. Try those too, unless an aggregated
	// root has just shown that they do not exist.
	lastRoot := c.roots[apiPath(r.query.group)]
	justListedAll := lastRoot.aggregated && r.isFresh(lastRoot.request)
	if !r.query.exact() || justListedAll {
		return names
	}

	for _, name := range r.query.versions {
		if gv := (schema.GroupVersion{Group: r.query.group, Version: name}); c.byName[gv] == nil {
			names = append(names, gv)
		}
	}
	return names
}
