// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// No event may end the wait of a clean-up, so Status polls unless the reconciler sets a delay.
func TestWaitingCleanUpIsCalledAgain(t *testing.T) {
	tests := map[string]struct{ requeueAfter, want time.Duration }{
		"no delay":      {requeueAfter: 0, want: 10 * time.Second},
		"shorter delay": {requeueAfter: time.Second, want: time.Second},
		"longer delay":  {requeueAfter: time.Hour, want: time.Hour},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c, site := keeptest.NewSite()
			cleanUp := func() error { return keep.Waiting("Busy", "not gone yet") }
			work := func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
				_, err := keep.Finalizer(ctx, c, site, "example.com/a", cleanUp)
				return reconcile.Result{RequeueAfter: tc.requeueAfter}, err
			}
			_, err := keep.Status(t.Context(), c, site, work) // adds the finalizer
			keeptest.Must(t, err)
			keeptest.Must(t, c.Delete(t.Context(), site))
			keeptest.Reload(t, c, site)

			result, err := keep.Status(t.Context(), c, site, work)

			keeptest.Must(t, err)
			expect.Equal(t, "RequeueAfter", result.RequeueAfter, tc.want)
		})
	}
}

// A skipped clean-up may leave an external resource behind, so the log must say why it was skipped.
// The clean-ups here would fail if they were called.
func TestSkippedCleanUpIsLogged(t *testing.T) {
	t.Run("the provider refuses the lookup", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		lookups := 0
		external := keep.External[int]{
			Condition:   "Created",
			CreateWait:  time.Hour,
			NeedsPerson: func(error) bool { return true },
			Find: func() (*int, error) {
				lookups++
				return nil, fmt.Errorf("lookup %d", lookups)
			},
		}
		remove := func(*int) error { return keeptest.ErrTimeout }

		external.Retain = true
		keeptest.Must(t, external.Delete(f.Context, f, f.Site, remove))
		expect.Equal(t, "lookups for a retained resource", lookups, 0)

		external.Retain = false
		keeptest.Must(t, external.Delete(f.Context, f, f.Site, remove))
		f.WantLogged(`"error"="lookup 1"`)
	})
	t.Run("the used object is missing, and there is no resource", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.StartDeletingSite()
		external := keep.External[int]{
			Condition: "Created", CreateWait: time.Hour, Find: func() (*int, error) { return nil, keeptest.ErrTimeout },
		}

		_, err := external.FinalizerUsing(f.Context, f, f.Site, keeptest.SiteFinalizer, keeptest.ConfigMap("typo"),
			func(*int) error { return keeptest.ErrTimeout })

		keeptest.Must(t, err)
		f.WantLogged(`"kind"="ConfigMap" "used"="typo"`)
	})
}
