// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// This file fetches discovery documents from the API server, and stores them in the catalog, which
// is the RESTMapper's in-memory copy of discovery. A refresh (see lookup.go) decides which
// documents to fetch. Each document has a lock, so that concurrent lookups can share one request
// for it.

// maxDiscoveryFetches limits the concurrent requests of one lookup.
const maxDiscoveryFetches = 8

// readRoot fetches a root document, /api or /apis, which lists API groups and their versions. It
// does nothing if needed returns false.
func (r *refresh) readRoot(ctx context.Context, path string, needed func() bool) error {
	return r.fetchOnce(ctx, path, needed, func(request int64) error {
		listed, aggregated, err := r.mapper.discovery.root(ctx, path)
		if err != nil {
			return err
		}

		fetched := root{request: request, aggregated: aggregated}
		r.mapper.update(func(c *catalog) *catalog { return c.withRoot(path, fetched, listed) })
		return nil
	})
}

// readVersion fetches the list of resources in gv. It does nothing if needed returns false.
func (r *refresh) readVersion(ctx context.Context, gv schema.GroupVersion, needed func() bool) error {
	return r.fetchOnce(ctx, versionPath(gv), needed, func(request int64) error {
		found, err := r.mapper.discovery.version(ctx, gv)
		if err != nil {
			return err
		}

		fetched := version{name: gv, kinds: found, request: request}
		r.mapper.update(func(c *catalog) *catalog { return c.withVersion(fetched) })
		return nil
	})
}

// readVersions fetches the resources of the named versions, a few versions at a time. It returns a
// map, never nil, from each version that could not be read to its error.
func (r *refresh) readVersions(ctx context.Context, names []schema.GroupVersion) ErrResourceDiscoveryFailed {
	// With several versions, keep reading after a match, because another version may be preferred.
	needed := func() bool { return len(names) > 1 || !r.isAnswered() }

	// Use the errgroup only to limit concurrency. It keeps just the first error, and we need all.
	var reads errgroup.Group
	reads.SetLimit(maxDiscoveryFetches)
	errs := make([]error, len(names))
	for i, gv := range names {
		reads.Go(func() error {
			errs[i] = r.readVersion(ctx, gv, needed)
			return nil
		})
	}
	_ = reads.Wait()

	versionErrs := ErrResourceDiscoveryFailed{}
	for i, err := range errs {
		if err != nil {
			versionErrs[names[i]] = err
		}
	}
	return versionErrs
}

// fetchOnce calls fetch to request the document at path, unless the request turns out to be
// unnecessary. It holds the document's lock meanwhile, and passes fetch a sequence number, by which
// other lookups can tell whether the request started after they did.
//
// There are two ways to avoid the request. If needed returns false, fetchOnce returns nil. If
// another lookup has requested the document since this refresh began, fetchOnce returns the result
// of that request.
func (r *refresh) fetchOnce(ctx context.Context, path string, needed func() bool, fetch func(request int64) error) error {
	if !needed() {
		return nil
	}

	doc := r.mapper.openDocument(path)
	defer r.mapper.closeDocument(path)
	if err := doc.lock(ctx, r.abandoned); err != nil {
		return fmt.Errorf("wait for %s: %w", path, err)
	}
	defer doc.unlock()

	// The lookups that held the lock before us may have done the work already.
	if !needed() {
		return nil
	}
	if r.isFresh(doc.lastRequest) {
		return doc.lastErr
	}

	request := r.mapper.requests.Add(1)
	err := fetch(request)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		// Do not share this error, because the other lookups may have more time left.
		return fmt.Errorf("%w: %w", cause, err)
	}
	doc.lastRequest = request
	doc.lastErr = err
	return err
}

// A documentLock lets one lookup at a time request a discovery document, and keeps the result for
// the lookups that are waiting.
type documentLock struct {
	// users counts the lookups that hold the lock or wait for it. It is guarded by lazyMapper.mu.
	users int

	// held contains a value while the lock is held. Unlike a mutex, a channel lets a lookup stop
	// waiting when its context ends.
	held chan struct{}

	// The number and the result of the last request. They are guarded by the lock itself.
	lastRequest int64
	lastErr     error
}

// openDocument returns the lock for the document at path, without acquiring it. The caller must
// call closeDocument when it has finished.
func (m *lazyMapper) openDocument(path string) *documentLock {
	m.mu.Lock()
	defer m.mu.Unlock()

	doc := m.locks[path]
	if doc == nil {
		doc = &documentLock{held: make(chan struct{}, 1)}
		m.locks[path] = doc
	}
	doc.users++
	return doc
}

// closeDocument drops the lock for path once no lookup uses it. Callers can ask for any path, so
// the map would otherwise grow without limit.
func (m *lazyMapper) closeDocument(path string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	doc := m.locks[path]
	doc.users--
	if doc.users == 0 {
		delete(m.locks, path)
	}
}

// lock acquires the lock. If it has to wait, it gives up when ctx ends or abandoned is closed, so
// that abandoned lookups do not pile up while the server hangs.
func (d *documentLock) lock(ctx context.Context, abandoned <-chan struct{}) error {
	// Take a free lock even if the lookup was abandoned. The select below would choose at random.
	select {
	case d.held <- struct{}{}:
		return nil
	default:
	}

	select {
	case d.held <- struct{}{}:
		return nil
	case <-abandoned:
		return errAbandoned
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (d *documentLock) unlock() { <-d.held }
