// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"errors"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// TestFinalizer follows one object from its first reconcile until it is gone, so each step builds
// on the previous one. The "done" result tells a reconciler to return without doing other work.
func TestFinalizer(t *testing.T) {
	const (
		finalizer       = "example.com/a"
		secondFinalizer = "example.com/b"
	)
	errCleanUp := errors.New("clean-up failed")
	failingCleanUp := func() error { return errCleanUp }
	successfulCleanUp := func() error { return nil }

	ctx := t.Context()
	c, site := keeptest.NewSite()
	key := client.ObjectKeyFromObject(site)
	staleSite := site.DeepCopyObject().(*keeptest.Site)

	// Adding the finalizer neither runs the clean-up nor discards unsaved changes to the status.
	site.Status.Available = 3
	done, err := keep.Finalizer(ctx, c, site, finalizer, failingCleanUp)
	keeptest.Must(t, err)
	expect.Equal(t, "done after adding the finalizer", done, false)
	expect.Equal(t, "unsaved status.available", site.Status.Available, 3)

	// Adding a finalizer to a stale copy is a conflict, because it would overwrite the first one.
	done, err = keep.Finalizer(ctx, c, staleSite, secondFinalizer, failingCleanUp)
	if !apierrors.IsConflict(err) {
		t.Errorf("Finalizer on a stale copy: got error %v, want a Conflict", err)
	}
	expect.Equal(t, "done after a conflict", done, true)

	// Delete the object. The finalizer keeps it in a terminating state.
	keeptest.Must(t, c.Delete(ctx, site))
	keeptest.Must(t, c.Get(ctx, key, site))

	// The clean-up does not run for a finalizer that was never added.
	done, err = keep.Finalizer(ctx, c, site, secondFinalizer, failingCleanUp)
	expect.ErrorIs(t, "Finalizer that was never added", err, nil)
	expect.Equal(t, "done for a finalizer that was never added", done, true)

	// If the clean-up fails, its error is returned and the finalizer stays.
	done, err = keep.Finalizer(ctx, c, site, finalizer, failingCleanUp)
	expect.ErrorIs(t, "Finalizer with a failing clean-up", err, errCleanUp)
	expect.Equal(t, "done after a failed clean-up", done, true)
	keeptest.Must(t, c.Get(ctx, key, site))
	expect.Equal(t, "finalizers after a failed clean-up", site.Finalizers, []string{finalizer})

	// A successful clean-up lets the object go. Pass a copy, so that site keeps its finalizer for
	// the next step.
	done, err = keep.Finalizer(ctx, c, site.DeepCopyObject().(*keeptest.Site), finalizer, successfulCleanUp)
	expect.ErrorIs(t, "Finalizer with a successful clean-up", err, nil)
	expect.Equal(t, "done after a successful clean-up", done, true)

	// Removing the finalizer from an object that is already gone is not an error.
	done, err = keep.Finalizer(ctx, c, site, finalizer, successfulCleanUp)
	expect.ErrorIs(t, "removing the finalizer from a missing object", err, nil)
	expect.Equal(t, "done after removing from a missing object", done, true)

	// Adding the finalizer to an object that is already gone is not an error either.
	done, err = keep.Finalizer(ctx, c, staleSite, finalizer, successfulCleanUp)
	expect.ErrorIs(t, "adding the finalizer to a missing object", err, nil)
	expect.Equal(t, "done after adding to a missing object", done, true)

	// An empty finalizer name is rejected with an example of a valid one.
	_, err = keep.Finalizer(ctx, c, site, "", successfulCleanUp)
	keeptest.WantError(t, err, "a name such as")
}

// A reconciler only looks at the error if done is true. If a bad argument left done false, the
// reconciler would go on to create resources that no finalizer protects.
func TestBadArgumentsEndTheReconcile(t *testing.T) {
	const finalizer = "example.com/a"
	c, site := keeptest.NewSite()
	configMap := &corev1.ConfigMap{ObjectMeta: keeptest.Named("settings")}
	notInScheme := &batchv1.Job{}
	var nilSite *keeptest.Site
	cleanUp := func() error { return nil }

	wantRejected := func(t *testing.T, done bool, err error) {
		t.Helper()
		keeptest.WantError(t, err, "keep.Finalizer")
		expect.Equal(t, "done", done, true)
		expect.Equal(t, "number of finalizers added", len(site.Finalizers), 0)
	}

	t.Run("Finalizer with a nil object", func(t *testing.T) {
		done, err := keep.Finalizer(t.Context(), c, nil, finalizer, cleanUp)

		wantRejected(t, done, err)
	})

	t.Run("Finalizer with a nil clean-up", func(t *testing.T) {
		done, err := keep.Finalizer(t.Context(), c, site, finalizer, nil)

		wantRejected(t, done, err)
	})

	tests := []struct {
		name       string
		object     client.Object
		dependency client.Object // what the clean-up needs, such as credentials
		cleanUp    func() error
	}{
		{name: "a nil clean-up", object: site, dependency: configMap, cleanUp: nil},
		{name: "a nil object", object: nil, dependency: configMap, cleanUp: cleanUp},
		{name: "a typed nil object", object: nilSite, dependency: configMap, cleanUp: cleanUp},
		{name: "an unregistered object", object: notInScheme, dependency: configMap, cleanUp: cleanUp},
		{name: "a nil dependency", object: site, dependency: nil, cleanUp: cleanUp},
		{name: "a typed nil dependency", object: site, dependency: nilSite, cleanUp: cleanUp},
		{name: "an unregistered dependency", object: site, dependency: notInScheme, cleanUp: cleanUp},
	}
	for _, tc := range tests {
		t.Run("FinalizerUsing with "+tc.name, func(t *testing.T) {
			done, err := keep.FinalizerUsing(t.Context(), c, tc.object, finalizer, tc.dependency, tc.cleanUp)

			wantRejected(t, done, err)
		})
	}
}
