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

// maxDiscoveryFetches limits the concurrent requests of one lookup.
const maxDiscoveryFetches = 8

// newVersionsTimeout limits the search for new versions of a group whose known versions all lack a kind.
const newVersionsTimeout = time.Second

// anyNamedGroup is the group of a query for all groups under /apis.
const anyNamedGroup = "*"

// errNoGroups is the error of a server that lists no groups, which proves nothing about a kind.
var errNoGroups = errors.New("the server lists no API groups: check that the kubeconfig has the address of an API server")

var errAbandoned = errors.New("stopped waiting for discovery")

// A query says where a lookup can find a match.
type query struct {
	group    string
	versions []string // none means all
}

func newQuery(group string, versions ...string) query {
	if slices.Contains(versions, "") {
		versions = nil
	}
	return query{group, versions}
}

func (q query) covers(gv schema.GroupVersion) bool {
	inGroup := gv.Group == q.group || q.group == anyNamedGroup && gv.Group != ""
	return inGroup && (len(q.versions) == 0 || slices.Contains(q.versions, gv.Version))
}

// exact reports whether the query names the documents to read. Otherwise only the root knows them.
func (q query) exact() bool { return len(q.versions) > 0 && q.group != anyNamedGroup }

// readIn reports whether a catalog has read all that the query covers.
func (q query) readIn(c *catalog) bool {
	return c.hasRoot(apiPath(q.group)) && !slices.ContainsFunc(c.unread, q.covers)
}

// lookup calls find with the current catalog and, if it finds nothing, again after asking the server.
func lookup[T any](ctx context.Context, m *lazyMapper, q query, find func(*catalog) (T, error)) (T, error) {
	if known := m.current.Load(); q.readIn(known) {
		if found, err := find(known); !meta.IsNoMatchError(err) {
			return found, err
		}
	}

	r := refresh{mapper: m, query: q, since: m.requests.Load(), answered: func() bool {
		c := m.current.Load()
		_, err := find(c)
		return q.readIn(c) && !meta.IsNoMatchError(err)
	}}
	run := r.runDetached
	if _, err := find(m.current.Load()); err == nil {
		run = r.run // the lookup succeeds even if it is cut short
	}
	failure := run(ctx)

	found, err := find(m.current.Load())
	switch {
	case failure == nil:
		return found, err
	case err == nil: // what was known serves again, so that not every lookup waits for a server that is down
		m.mark(q.covers, false)
		return found, nil
	default: // the kind may exist, but callers take a NoMatch error as proof that it does not
		return found, failure
	}
}

// A refresh reads the documents that one lookup needs.
type refresh struct {
	mapper *lazyMapper
	query  query
	// since is the number of the last request before the lookup. Its answer, and older ones, may lack a new kind.
	since int64
	// answered reports whether the lookup needs no more requests.
	answered func() bool
	// abandoned is closed when the caller of runDetached has stopped waiting.
	abandoned <-chan struct{}
}

// runDetached is run, whose requests go on under their own time limits after ctx has ended.
// Otherwise a discovery that takes longer than each caller's timeout would never finish.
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
	if cause := context.Cause(ctx); !errors.Is(cause, ctx.Err()) {
		return fmt.Errorf("%w: %w: %w", errAbandoned, cause, ctx.Err())
	}
	return fmt.Errorf("%w: %w", errAbandoned, context.Cause(ctx))
}

// run returns nil if the catalog answers the lookup, or proves that there is no match.
func (r *refresh) run(ctx context.Context) error {
	current := &r.mapper.current
	// The first lookup reads both roots: with aggregated discovery, later lookups then work without the server.
	for _, path := range []string{corePath, namedPath} {
		if err := r.readRoot(ctx, path, func() bool { return !current.Load().hasRoot(path) }); err != nil {
			return err
		}
	}

	before, failed := current.Load(), ErrResourceDiscoveryFailed{}
	var known []schema.GroupVersion
	if !r.startsAtRoot(before) {
		known = r.versionsToRead()
		if failed = r.readVersions(ctx, known); len(failed) > 0 {
			return r.failure(failed)
		}
	}

	path, needed := apiPath(r.query.group), func() bool { return r.needsRoot(before) }
	if len(known) > 0 && !r.lostVersion(before) {
		brief, cancel := context.WithTimeout(ctx, newVersionsTimeout)
		defer cancel()
		_ = r.readRoot(brief, path, needed) // without the root, the answers of the known versions stand
	} else if err := r.readRoot(ctx, path, needed); err != nil {
		return err
	}

	if !r.query.exact() {
		failed = r.readVersions(ctx, r.versionsToRead())
	}
	return r.failure(failed)
}

// startsAtRoot reports whether to read the root before any version: for all groups it saves requests, and in a group
// that has changed it tells the preferred version.
func (r *refresh) startsAtRoot(c *catalog) bool {
	changed := func(v version) bool { return (v.unlisted || v.unread && v.kinds != nil) && r.query.covers(v.name) }
	return r.query.group == anyNamedGroup || !r.query.exact() && slices.ContainsFunc(c.versions, changed)
}

// needsRoot reports whether the root must be read again: to find new versions, or because one stray 404 must not
// remove a version that the aggregated document still has.
func (r *refresh) needsRoot(before *catalog) bool {
	c := r.mapper.current.Load()
	last := c.roots[apiPath(r.query.group)]
	if last.request > r.since || r.answered() {
		return false
	}
	return !r.query.exact() || last.aggregated && r.lostVersion(before)
}

// lostVersion reports whether a version of the query was removed since an earlier catalog.
func (r *refresh) lostVersion(before *catalog) bool {
	c := r.mapper.current.Load()
	return slices.ContainsFunc(before.versions, func(v version) bool { return r.query.covers(v.name) && c.byName[v.name] == nil })
}

// failure returns why the catalog may lack a match, or nil. It adds the stale versions to failed.
func (r *refresh) failure(failed ErrResourceDiscoveryFailed) error {
	if r.answered() {
		return nil
	}
	c := r.mapper.current.Load()
	for _, v := range c.versions {
		if v.stale && r.query.covers(v.name) && failed[v.name] == nil {
			failed[v.name] = errStale
		}
	}
	switch {
	case len(failed) > 0:
		return fmt.Errorf("failed to get API group resources: %w", &failed) // programs match the text
	case len(c.versions) == 0:
		return errNoGroups
	}
	return nil
}

func (r *refresh) readRoot(ctx context.Context, path string, needed func() bool) error {
	return r.share(ctx, path, needed, func(request int64) error {
		listed, aggregated, err := r.mapper.discovery.root(ctx, path)
		if err == nil {
			r.mapper.update(func(c *catalog) *catalog { return c.withRoot(path, root{request, aggregated}, listed) })
		}
		return err
	})
}

// versionsToRead returns the versions of the query that the server has not reported on during the lookup.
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
	if listing := c.roots[apiPath(r.query.group)]; !r.query.exact() || listing.aggregated && listing.request > r.since {
		return names
	}
	for _, name := range r.query.versions {
		if gv := (schema.GroupVersion{Group: r.query.group, Version: name}); c.byName[gv] == nil {
			names = append(names, gv)
		}
	}
	return names
}

// readVersions reads the documents of versions, a few at a time, and returns the failures.
func (r *refresh) readVersions(ctx context.Context, names []schema.GroupVersion) ErrResourceDiscoveryFailed {
	errs := make([]error, len(names))
	var reads errgroup.Group
	reads.SetLimit(maxDiscoveryFetches)
	for i, gv := range names {
		// Among several versions, a match in one does not settle which is the best.
		needed := func() bool { return len(names) > 1 || !r.answered() }
		reads.Go(func() error {
			errs[i] = r.share(ctx, versionPath(gv), needed, func(request int64) error {
				found, err := r.mapper.discovery.version(ctx, gv)
				if err == nil {
					r.mapper.update(func(c *catalog) *catalog { return c.withVersion(version{name: gv, kinds: found, request: request}) })
				}
				return err
			})
			return nil
		})
	}
	_ = reads.Wait() // the errors are in errs

	failed := ErrResourceDiscoveryFailed{}
	for i, err := range errs {
		if err != nil {
			failed[names[i]] = err
		}
	}
	return failed
}

// share reads a document if that is needed, one lookup at a time. If another lookup has sent a request for it since
// this one began, it returns that result instead.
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
	switch {
	case !needed():
		return nil
	case line.request > r.since:
		return line.err
	}
	request := r.mapper.requests.Add(1)
	err := read(request)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return fmt.Errorf("%w: %w", cause, err) // not shared: other callers may have more time
	}
	line.request, line.err = request, err
	return err
}

// takeTurn waits until no other lookup reads a document. An abandoned lookup takes only a turn that
// is free, so that such lookups do not pile up while the server hangs.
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
