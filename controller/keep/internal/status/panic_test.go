// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// panicInStatus calls keep.Status for the fixture's Site, with work that runs beforePanic and then
// panics. It checks that the panic reaches the caller.
func panicInStatus(f *keeptest.Fixture, ctx context.Context, beforePanic func()) {
	defer func() {
		if got := recover(); got != "bug" {
			f.T.Errorf(`got the panic %v, want "bug"`, got)
		}
	}()
	err := keeptest.RunInStatus(ctx, f, f.Site, func(context.Context) error {
		beforePanic()
		panic("bug")
	})
	keeptest.Must(f.T, err)
}

// After a panic, Status writes Ready=False, but not the other fields, which may be incomplete.
func TestPanicIsReportedInTheStoredStatus(t *testing.T) {
	f := keeptest.NewFixture(t)

	panicInStatus(f, t.Context(), func() { f.Site.Status.Available = 3 })

	stored := keeptest.SiteNamed("blog")
	f.Reload(stored)
	expect.Equal(t, "status.available", stored.Status.Available, 0)
	expect.Equal(t, "Ready is False", meta.IsStatusConditionFalse(stored.Status.Conditions, "Ready"), true)
}

// Status writes nothing if the panic may not apply to the stored object.
func TestPanicIsNotReported(t *testing.T) {
	t.Run("the server has a newer generation", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.Site.Generation--

		panicInStatus(f, f.Context, func() {})

		f.WantUnchanged(f.Site)
	})
	t.Run("the controller is stopping", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()

		panicInStatus(f, ctx, stop)

		f.WantUnchanged(f.Site)
	})
	t.Run("the object was recreated", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		recreated := keeptest.SiteNamed("blog")

		panicInStatus(f, t.Context(), func() {
			f.PatchAsUser(keeptest.SiteNamed("blog"), keeptest.RemoveFinalizers)
			f.DeleteAsUser(keeptest.SiteNamed("blog"))
			f.CreateAsUser(recreated)
		})

		f.WantUnchanged(recreated)
	})
}

// Status cannot return an error during a panic, so it logs a failure to read the stored object.
func TestFailureToReportAPanicIsLogged(t *testing.T) {
	tests := map[string]struct {
		readErr    error
		wantLogged bool
	}{
		"the read succeeds":  {readErr: nil},
		"the read fails":     {readErr: keeptest.ErrUnavailable, wantLogged: true},
		"the object is gone": {readErr: apierrors.NewNotFound(schema.GroupResource{}, "blog")},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.FreezeEmptyCache() // forces a read from the server

			panicInStatus(f, f.Context, func() { f.FailRequest("live get Site blog", tc.readErr) })

			expect.Equal(t, "logged", strings.Contains(f.Logged, "Could not report"), tc.wantLogged)
		})
	}
}
