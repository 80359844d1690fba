// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"cmp"
	"strings"
)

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

// wantError checks an error with a function such as apierrors.IsForbidden.
func (r *rig) wantError(want string, is func(error) bool, err error) {
	r.Helper()
	if !is(err) {
		r.Fatalf("got the error %v, want %s", err, want)
	}
}

func (r *rig) wantFailure(err error) {
	r.Helper()
	if err == nil {
		r.Fatal("the call has succeeded, want an error")
	}
}

// wantInText checks whether a text contains a part.
func (r *rig) wantInText(text, part string, want bool) {
	r.Helper()
	if got := strings.Contains(text, part); got != want {
		r.Fatalf("the text contains %q: got %t, want %t. The text is:\n%s", part, got, want, text)
	}
}

// wantSync checks that WaitForCacheSync succeeds.
func (r *rig) wantSync() {
	r.Helper()
	if !r.cache.WaitForCacheSync(r.Context()) {
		r.Fatalf("WaitForCacheSync has failed; the cache has %+v", r.contents())
	}
}

func wantBelow[T cmp.Ordered](r *rig, what string, got, limit T) {
	r.Helper()
	if below := got < limit; !below {
		r.Fatalf("%s: got %v, want less than %v", what, got, limit)
	}
}
