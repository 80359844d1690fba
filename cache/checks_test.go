// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/client"
)

// This file has the assertions of a rig, which is a cache, a client that reads from it and an
// in-memory API server. Each of them stops the test if it fails.

// wantFound checks that a cached Get finds a ConfigMap.
func (r *rig) wantFound(namespace, name string) {
	r.Helper()
	if r.get(namespace, name) == nil {
		r.Fatalf("Get of %s/%s: got NotFound, want the object", namespace, name)
	}
}

// wantMissing checks that a cached Get of a ConfigMap fails with NotFound.
func (r *rig) wantMissing(namespace, name string) {
	r.Helper()
	if got := r.get(namespace, name); got != nil {
		r.Fatalf("Get of %s/%s: got %v, want NotFound", namespace, name, got)
	}
}

// wantListed checks that a cached List of ConfigMaps returns these namespace/name keys, in order.
func (r *rig) wantListed(want []string, opts ...client.ListOption) {
	r.Helper()
	if got := r.list(opts...); !slices.Equal(got, want) {
		r.Fatalf("List with the options %v: got %q, want %q", opts, got, want)
	}
}

// wantEvents waits for pending events, checks those that were recorded, and empties the record.
func (r *rig) wantEvents(recorded *eventLog, want ...string) {
	r.Helper()
	if got := recorded.take(); !slices.Equal(got, want) {
		r.Fatalf("got the events %q, want %q", got, want)
	}
}

// wantNoEvents checks that no event has been recorded or is pending.
func (r *rig) wantNoEvents(recorded *eventLog) {
	r.Helper()
	r.wantEvents(recorded)
}

// wantNoRequestsDuring checks that the server receives no request while action runs.
func (r *rig) wantNoRequestsDuring(action func()) {
	r.Helper()
	r.server.Forget()
	action()
	if got := r.server.Requests(); len(got) > 0 {
		r.Fatalf("got the requests %v, want none", got)
	}
}

// wantError checks an error with a function such as apierrors.IsForbidden.
func (r *rig) wantError(description string, matches func(error) bool, err error) {
	r.Helper()
	if !matches(err) {
		r.Fatalf("got the error %v, want %s", err, description)
	}
}

// wantExactError checks the whole message of an error.
func (r *rig) wantExactError(want string, err error) {
	r.Helper()
	if err == nil || err.Error() != want {
		r.Fatalf("got the error %v, want %q", err, want)
	}
}

// wantFailure checks that err is not nil.
func (r *rig) wantFailure(err error) {
	r.Helper()
	if err == nil {
		r.Fatal("the call has succeeded, want an error")
	}
}

// wantSync checks that WaitForCacheSync succeeds.
func (r *rig) wantSync() {
	r.Helper()
	if !r.cache.WaitForCacheSync(r.Context()) {
		r.Fatalf("WaitForCacheSync has failed; the cache has %+v", r.contents())
	}
}

// wantNoSyncWithin checks that WaitForCacheSync fails if it is given this timeout.
func (r *rig) wantNoSyncWithin(timeout time.Duration) {
	r.Helper()
	if r.cache.WaitForCacheSync(r.timeout(timeout)) {
		r.Fatalf("WaitForCacheSync has succeeded, want a failure; the cache has %+v", r.contents())
	}
}

// wantNotContains checks that unwanted is not a substring of got.
func wantNotContains(t testing.TB, what, got, unwanted string) {
	t.Helper()
	if strings.Contains(got, unwanted) {
		t.Fatalf("%s: got %q, want it not to contain %q", what, got, unwanted)
	}
}

// wantBelow checks that got is less than limit. NaN is not.
func wantBelow[T cmp.Ordered](t testing.TB, what string, got, limit T) {
	t.Helper()
	if below := got < limit; !below {
		t.Fatalf("%s: got %v, want less than %v", what, got, limit)
	}
}
