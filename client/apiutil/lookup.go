// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// This file fills the mapper's catalog on demand from the server's discovery documents. The two
// root documents, /api and /apis, list the API groups and their versions. Each version has a
// document of its own that lists its resources. With aggregated discovery, the roots contain the
// resources too.

// maxDiscoveryFetches limits the concurrent requests of one lookup.
const maxDiscoveryFetches = 8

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

// readIn reports whether c has read the root document and every version that q covers.
func (q query) readIn(c *catalog) bool {
	return c.hasRoot(apiPath(q.group)) && !slices.ContainsFunc(c.unread, q.covers)
}

// lookup calls find with the current catalog. If the catalog has no match, or has not read all that
// q covers, lookup refreshes it from the server and calls find again.
func lookup[T any](ctx context.Context, m *lazyMapper, q query, find func(*catalog) (T, error)) (T, error) {
	if c := m.current.Load(); q.readIn(c) {
		if found, err := find(c); !meta.IsNoMatchError(err) {
			return found, err
		}
	}

	r := refresh{
		mapper: m,
		query:  q,
		since:  m.requests.Load(),
		answered: func() bool {
			c := m.current.Load()
			_, err := find(c)
			return q.readIn(c) && !meta.IsNoMatchError(err)
		},
	}
	run := r.runDetached
	if _, err := find(m.current.Load()); err == nil {
		// There is an older match to fall back on, so the refresh need not outlive ctx.
		run = r.run
	}
	refreshErr := run(ctx)

	found, err := find(m.current.Load())
	switch {
	case refreshErr == nil:
		return found, err
	case err == nil:
		// Fall back on the known match. Clear the unread flags too, so that later lookups do not
		// each wait for a server that is down.
		m.mark(q.covers, false)
		return found, nil
	default:
		// Callers take a NoMatch error as proof that the kind does not exist, but it may.
		return found, refreshErr
	}
}

// A refresh reads the discovery documents that one lookup needs.
type refresh struct {
	mapper *lazyMapper
	query  query

	// since is the number of the last request that started before the lookup. The responses up to
	// that number may lack a kind that was just installed.
	since int64

	// answered reports whether the lookup needs no more requests.
	answered func() bool

	// abandoned is closed when the caller of runDetached has stopped waiting.
	abandoned <-chan struct{}
}

// runDetached calls run in a goroutine, and waits until it returns or ctx ends. In the latter case,
// the requests continue under their own timeouts. Otherwise a discovery that takes longer than
// every caller's timeout would never finish.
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

// run updates the catalog. It returns nil if the catalog then either answers the lookup or proves
// that there is no match.
func (r *refresh) run(ctx context.Context) error {
	current := &r.mapper.current

	// The first lookup reads both roots. With aggregated discovery, later lookups can then find
	// every listed kind without a request.
	for _, path := range []string{corePath, namedPath} {
		if err := r.readRoot(ctx, path, func() bool { return !current.Load().hasRoot(path) }); err != nil {
			return err
		}
	}

	// Try the versions that the catalog or the query already names.
	before, versionErrs := current.Load(), ErrResourceDiscoveryFailed{}
	var knownVersions []schema.GroupVersion
	if !r.startsAtRoot(before) {
		knownVersions = r.versionsToRead()
		versionErrs = r.readVersions(ctx, knownVersions)
		if len(versionErrs) > 0 {
			return r.failure(versionErrs)
		}
	}

	// Read the root again, if that can still change the result.
	path, needed := apiPath(r.query.group), func() bool { return r.needsRoot(before) }
	if len(knownVersions) > 0 && !r.lostVersion(before) {
		// This is only a search for new versions. If it fails, the responses for the known versions
		// decide the lookup.
		shortCtx, cancel := context.WithTimeout(ctx, newVersionsTimeout)
		defer cancel()
		_ = r.readRoot(shortCtx, path, needed)
	} else if err := r.readRoot(ctx, path, needed); err != nil {
		return err
	}

	// The root may have listed versions that this lookup has not read yet.
	if !r.query.exact() {
		versionErrs = r.readVersions(ctx, r.versionsToRead())
	}
	return r.failure(versionErrs)
}

// startsAtRoot reports whether to read the root document before any version's document. For a query
// of all groups, that saves requests. For a group that may have changed, the root tells which
// version is now preferred.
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
	last := c.roots[apiPath(r.query.group)]
	if last.request > r.since || r.answered() {
		return false
	}
	if !r.query.exact() {
		return true
	}
	return last.aggregated && r.lostVersion(before)
}

// lostVersion reports whether the query covers a version that the catalog before had, and the
// current catalog lacks.
func (r *refresh) lostVersion(before *catalog) bool {
	c := r.mapper.current.Load()
	return slices.ContainsFunc(before.versions, func(v version) bool {
		return r.query.covers(v.name) && c.byName[v.name] == nil
	})

}

// failure returns an error if the catalog may lack a match that the server has. versionErrs holds
// the errors from reading versions. failure adds one for each stale version, which is a version
// whose extension API server is unreachable.
func (r *refresh) failure(versionErrs ErrResourceDiscoveryFailed) error {
	if r.answered() {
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

// readRoot reads the root document at path into the catalog, unless needed returns false.
func (r *refresh) readRoot(ctx context.Context, path string, needed func() bool) error {
	return r.share(ctx, path, needed, func(request int64) error {
		listed, aggregated, err := r.mapper.discovery.root(ctx, path)
		if err == nil {
			r.mapper.update(func(c *catalog) *catalog { return c.withRoot(path, root{request, aggregated}, listed) })
		}
		return err
	})
}

// versionsToRead returns the versions that the query covers, except those that the server has
// reported on since the lookup began.
func (r *refresh) versionsToRead() []schema.GroupVersion {
	if r.answered() {
		return nil
	}

	c := r.mapper.current.Load()
	var names []schema.GroupVersion
	for _, v := range c.versions {
		if r.query.covers(v.name) && v.request <= r.since {
			names = append(names, v.name)
		}
	}

	// An exact query may name versions that the catalog lacks. Try those too, unless an aggregated
	// root has just shown that they do not exist.
	lastRoot := c.roots[apiPath(r.query.group)]
	justListedAll := lastRoot.aggregated && lastRoot.request > r.since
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

// readVersions reads the documents of the named versions into the catalog, a few at a time. It
// returns the error of each version that could not be read.
func (r *refresh) readVersions(ctx context.Context, names []schema.GroupVersion) ErrResourceDiscoveryFailed {
	errs := make([]error, len(names))
	var reads errgroup.Group
	reads.SetLimit(maxDiscoveryFetches)
	for i, gv := range names {
		// With several versions, keep reading after a match, because another may be preferred.
		needed := func() bool { return len(names) > 1 || !r.answered() }
		reads.Go(func() error {
			errs[i] = r.share(ctx, versionPath(gv), needed, func(request int64) error {
				found, err := r.mapper.discovery.version(ctx, gv)
				if err == nil {
					r.mapper.update(func(c *catalog) *catalog {
						return c.withVersion(version{name: gv, kinds: found, request: request})
					})
				}
				return err
			})
			return nil
		})
	}
	_ = reads.Wait() // the errors are in errs

	versionErrs := ErrResourceDiscoveryFailed{}
	for i, err := range errs {
		if err != nil {
			versionErrs[names[i]] = err
		}
	}
	return versionErrs
}

// share calls read to fetch the document at path, unless needed returns false. Lookups that want
// the same document take turns. If another lookup has requested the document since this lookup
// began, share returns the result of that request instead of sending a new one.
func (r *refresh) share(ctx context.Context, path string, needed func() bool, read func(request int64) error) error {
	if !needed() {
		return nil
	}

	line, leave := r.mapper.join(path)
	defer leave()
	if err := r.takeTurn(ctx, line); err != nil {
		return fmt.Errorf("wait for %s: %w", path, err)
	}
	defer func() { <-line.turn }()

	// The lookups that were ahead in the line may have done the work already.
	switch {
	case !needed():
		return nil
	case line.request > r.since:
		return line.err
	}

	request := r.mapper.requests.Add(1)
	err := read(request)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		// Do not share this error, because the other lookups may have more time left.
		return fmt.Errorf("%w: %w", cause, err)
	}
	line.request, line.err = request, err
	return err
}

// takeTurn waits until no other lookup is reading the document of l. An abandoned lookup takes the
// turn only if it is free right away, so that such lookups do not pile up while the server hangs.
func (r *refresh) takeTurn(ctx context.Context, l *line) error {
	select {
	case l.turn <- struct{}{}:
		return nil
	default:
	}

	select {
	case l.turn <- struct{}{}:
		return nil
	case <-r.abandoned:
		return errAbandoned
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
