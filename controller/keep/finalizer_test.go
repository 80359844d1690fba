// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"errors"
	"slices"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

func TestFinalizer(t *testing.T) {
	ctx, failure := t.Context(), errors.New("failure")
	c, site := newSite()
	succeed, fail := func() error { return nil }, func() error { return failure }
	outdated := site.DeepCopyObject().(*Site)

	site.Status.Available = 3
	if done, err := keep.Finalizer(ctx, c, site, "example.com/a", fail); done || err != nil || site.Status.Available != 3 {
		t.Fatalf("adding: got %t, %v and the status %v", done, err, site.Status)
	}
	if done, err := keep.Finalizer(ctx, c, outdated, "example.com/b", fail); !done || !apierrors.IsConflict(err) {
		t.Errorf("adding to an outdated object: got %t, %v", done, err)
	}

	must(t, c.Delete(ctx, site))
	must(t, c.Get(ctx, client.ObjectKeyFromObject(site), site))
	if done, err := keep.Finalizer(ctx, c, site, "example.com/b", fail); !done || err != nil {
		t.Errorf("deleted without the finalizer: got %t, %v", done, err)
	}
	if done, err := keep.Finalizer(ctx, c, site, "example.com/a", fail); !done || !errors.Is(err, failure) {
		t.Errorf("failing to clean up: got %t, %v", done, err)
	}
	must(t, c.Get(ctx, client.ObjectKeyFromObject(site), site))
	if !slices.Equal(site.Finalizers, []string{"example.com/a"}) {
		t.Errorf("the finalizers are %v", site.Finalizers)
	}

	// The first call removes the object, so the others find it gone.
	for i, obj := range []client.Object{site.DeepCopyObject().(*Site), site, outdated} {
		if done, err := keep.Finalizer(ctx, c, obj, "example.com/a", succeed); !done || err != nil {
			t.Errorf("call %d: got %t, %v", i, done, err)
		}
	}
	_, err := keep.Finalizer(ctx, c, site, "", succeed)
	wantError(t, err, "a name such as")
}

func TestBadArgumentsEndTheReconcile(t *testing.T) {
	c, site := newSite()
	ctx, name, cleanUp := t.Context(), "example.com/a", func() error { return nil }
	wantEnd := func(done bool, err error) {
		t.Helper()
		wantError(t, err, "keep.Finalizer")
		if !done || len(site.Finalizers) > 0 {
			t.Errorf("done is %t, with the finalizers %q; want true and none", done, site.Finalizers)
		}
	}

	wantEnd(keep.Finalizer(ctx, c, nil, name, cleanUp))
	wantEnd(keep.Finalizer(ctx, c, site, name, nil))
	wantEnd(keep.FinalizerUsing(ctx, c, site, name, page("a"), nil))
	for _, bad := range []client.Object{nil, (*Site)(nil), &batchv1.Job{}} {
		wantEnd(keep.FinalizerUsing(ctx, c, bad, name, page("a"), cleanUp))
		wantEnd(keep.FinalizerUsing(ctx, c, site, name, bad, cleanUp))
	}
}
