// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// panicInStatus calls keep.Status for the fixture's Site, with work that runs beforePanic and then
// panics. It checks that the panic reaches the caller.
func (f *fixture) panicInStatus(ctx context.Context, beforePanic func()) {
	defer func() {
		if got := recover(); got != "bug" {
			f.t.Errorf(`got the panic %v, want "bug"`, got)
		}
	}()
	err := runInStatus(ctx, f, f.site, func(context.Context) error {
		beforePanic()
		panic("bug")
	})
	must(f.t, err)
}

// After a panic, Status writes Ready=False, but not the other fields, which may be incomplete.
func TestPanicIsReportedInTheStoredStatus(t *testing.T) {
	f := newFixture(t)

	f.panicInStatus(t.Context(), func() { f.site.Status.Available = 3 })

	stored := siteNamed("blog")
	f.reload(stored)
	expect.Equal(t, "status.available", stored.Status.Available, 0)
	expect.Equal(t, "Ready is False", meta.IsStatusConditionFalse(stored.Status.Conditions, "Ready"), true)
}

// Status writes nothing if the panic may not apply to the stored object.
func TestPanicIsNotReported(t *testing.T) {
	t.Run("the server has a newer generation", func(t *testing.T) {
		f := newFixture(t)
		f.site.Generation--

		f.panicInStatus(f.ctx, func() {})

		f.wantUnchanged(f.site)
	})
	t.Run("the controller is stopping", func(t *testing.T) {
		f := newFixture(t)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()

		f.panicInStatus(ctx, stop)

		f.wantUnchanged(f.site)
	})
	t.Run("the object was recreated", func(t *testing.T) {
		f := newFixture(t)
		recreated := siteNamed("blog")

		f.panicInStatus(t.Context(), func() {
			f.patchAsUser(siteNamed("blog"), removeFinalizers)
			f.deleteAsUser(siteNamed("blog"))
			f.createAsUser(recreated)
		})

		f.wantUnchanged(recreated)
	})
}

// Status cannot return an error during a panic, so it logs a failure to read the stored object.
func TestFailureToReportAPanicIsLogged(t *testing.T) {
	tests := map[string]struct {
		readErr    error
		wantLogged bool
	}{
		"the read succeeds":  {readErr: nil},
		"the read fails":     {readErr: errUnavailable, wantLogged: true},
		"the object is gone": {readErr: apierrors.NewNotFound(schema.GroupResource{}, "blog")},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.freezeEmptyCache() // forces a read from the server

			f.panicInStatus(f.ctx, func() { f.failRequest("live get Site blog", tc.readErr) })

			expect.Equal(t, "logged", strings.Contains(f.logged, "Could not report"), tc.wantLogged)
		})
	}
}
