// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

func wantMessage(t *testing.T, site *Site, want string) {
	t.Helper()
	if got := meta.FindStatusCondition(site.Status.Conditions, "Ready").Message; !strings.Contains(got, want) {
		t.Errorf("the message is %q, want %q in it", got, want)
	}
}

func TestDeletionNamesItsFinalizers(t *testing.T) {
	c, site := newSite()
	site.Finalizers = []string{"example.com/a", "example.com/b"}
	must(t, errors.Join(c.Update(t.Context(), site), c.Delete(t.Context(), site)))
	for _, work := range []error{nil, keep.Waiting("Busy", "busy")} {
		_, err := report(t.Context(), t, c, site, reconcile.Result{}, work)
		must(t, err)
		wantMessage(t, site, "example.com/a, example.com/b")
	}
}

func TestResourceInAnotherAccount(t *testing.T) {
	inZone(t, func(z *zone) {
		z.ensure("Reconciled", 1)
		z.shown = false
		outlastCreateWait()
		z.ensure("Lost", 1)
		wantMessage(z.T, z.site, "credentials or the name")
		var logged string
		ctx := log.IntoContext(z.Context(), funcr.New(func(_, line string) { logged += line }, funcr.Options{}))
		must(z.T, z.record.Delete(ctx, z.Client, z.site, z.remove))
		if !strings.Contains(logged, "Deleted nothing") {
			z.Errorf("the log has %q", logged)
		}
	})
}

func TestRejectedCreationStaysStalled(t *testing.T) {
	for reason, err := range map[string]error{"NameTaken": keep.Stalled("NameTaken", "already exists"), "Refused": errToken} {
		inZone(t, func(z *zone) {
			z.createErr = err
			for created := 1; created <= 2; created++ {
				z.ensure(reason, created)
				z.ensure(reason, created)
				outlastCreateWait()
			}
			z.shown = true
			z.ensure("Reconciled", 2)
		})
	}
}

// An optional record is switched off, and on again while the provider still shows it. Then it goes.
func TestResourceIsSwitchedOffAndOn(t *testing.T) {
	for name, test := range map[string]struct {
		deletions []error
		reason    string
		created   int
	}{
		"accepted":              {[]error{nil}, "Reconciled", 2},
		"failed":                {[]error{errTimeout}, "Lost", 1},
		"failed twice":          {[]error{errTimeout, errTimeout}, "Lost", 1},
		"refused":               {[]error{errRateLimit}, "Lost", 1},
		"failed, then refused":  {[]error{errTimeout, errRateLimit}, "Lost", 1},
		"failed, then accepted": {[]error{errTimeout, nil}, "Reconciled", 2},
		"accepted, then failed": {[]error{nil, errTimeout}, "Reconciled", 2},
	} {
		t.Run(name, func(t *testing.T) {
			inZone(t, func(z *zone) {
				z.ensure("Reconciled", 1)
				for _, answer := range test.deletions {
					_, _ = keep.Status(z.Context(), z.Client, z.site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
						return reconcile.Result{}, z.record.Delete(ctx, z.Client, site, func(*string) error { return answer })
					})
				}
				z.ensure("Reconciled", 1)
				z.shown = false
				outlastCreateWait()
				z.ensure(test.reason, test.created)
			})
		})
	}
}

func TestSavedStatusOfAnotherObjectStartsAReconcile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o operator
		var seen atomic.Int32
		o.start(t, func(ctx context.Context, site *Site) (reconcile.Result, error) {
			if site.Name == "blog" {
				seen.Store(int32(site.Status.Available))
				return reconcile.Result{}, nil
			}
			blog := o.site(t)
			blog.Status.Available = 1
			return reconcile.Result{}, keep.SaveStatus(ctx, o.Client, blog)
		}, builder.IgnoreOwnStatus)
		o.wantRuns(t, time.Second, 1)
		must(t, o.Create(t.Context(), &Site{ObjectMeta: named("shop")}))
		time.Sleep(time.Second)
		if seen.Load() != 1 {
			t.Error("no reconcile has seen the saved status")
		}
	})
}

func TestSiblingsKeepTheirBackoff(t *testing.T) {
	for _, creates := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var o operator
			var calls atomic.Int32
			call := func() error {
				time.Sleep(10 * time.Millisecond) // lets the clock move in a loop
				return fmt.Errorf("request %d", calls.Add(1))
			}
			record := keep.External[string]{
				Condition: "Created", CreateWait: time.Hour,
				Find: func() (*string, error) { return nil, nil }, DidNothing: func(error) bool { return true },
			}
			o.start(t, func(ctx context.Context, site *Site) (reconcile.Result, error) {
				if err := o.List(ctx, &SiteList{}); err != nil || !creates {
					return reconcile.Result{}, errors.Join(err, call())
				}
				_, err := record.Ensure(ctx, o.Client, site, call)
				return reconcile.Result{}, err
			}, builder.IgnoreOwnStatus)
			must(t, o.Create(t.Context(), &Site{ObjectMeta: named("shop")}))
			time.Sleep(10 * time.Second)
			if got := calls.Load(); got > 30 { // the default backoff allows 11 for each object
				t.Errorf("%d calls, with creations: %t", got, creates)
			}
		})
	}
}

func TestSkippedCleanUpIsLogged(t *testing.T) {
	withRig(t, "the lookup is refused", func(r *rig) {
		lookups := 0
		record := keep.External[int]{Condition: "Created", CreateWait: time.Hour, NeedsPerson: func(error) bool { return true }}
		record.Find = func() (*int, error) {
			lookups++
			return nil, fmt.Errorf("lookup %d", lookups)
		}
		for _, record.Retain = range []bool{true, false} { // Retain needs no lookup
			r.must(record.Delete(r.ctx, r, r.site, func(*int) error { return errTimeout }))
		}
		r.wantLogged(`"error"="lookup 1"`)
	})
	withRig(t, "the used object is missing", func(r *rig) {
		r.deleteSite()
		r.must(onlyError(keep.FinalizerUsing(r.ctx, r, r.site, "example.com/children", page("typo"), func() error { return errTimeout })))
		r.wantLogged(`"kind"="ConfigMap" "used"="typo"`)
	})
}
