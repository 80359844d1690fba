// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, the work sets status.available only as the Site leaves Ready=True. The field is
// lost if Ready=False is stored without it, because the retry does not see that transition.

var errWebhookIsDown = apierrors.NewInternalError(errors.New(`failed calling webhook "a.example.com": connection refused`))

func newReadySite(t *testing.T) (client.WithWatch, *keeptest.Site) {
	c, site := keeptest.NewSite()
	keeptest.Must(t, keeptest.OnlyError(keeptest.StatusAfterError(t, c, site, nil)))
	return c, site
}

// recordTransition runs that work once.
func recordTransition(t *testing.T, c client.Client, site *keeptest.Site) error {
	return keeptest.RunInStatus(t.Context(), c, site, func(context.Context) error {
		if meta.IsStatusConditionTrue(site.Status.Conditions, "Ready") {
			site.Status.Available = 1
		}
		return keep.Waiting("Busy", "busy")
	})
}

// keepsFieldDespite reports whether the field is stored in the end, if the first status writes have
// the given results. All later writes succeed.
func keepsFieldDespite(t *testing.T, results []error) bool {
	c, site := newReadySite(t)
	writes := 0
	failing := withStatusWriteHook(c, func(context.Context) error {
		writes++
		if writes <= len(results) {
			return results[writes-1]
		}
		return nil
	})

	// Each failed reconcile uses up at least one result, so the last reconcile must succeed.
	var err error
	for range len(results) + 1 {
		site = keeptest.SiteNamed(site.Name)
		keeptest.Reload(t, c, site)
		err = recordTransition(t, failing, site)
	}
	keeptest.Must(t, err)

	expect.Equal(t, "conditions", storedConditions(t, c, site), []string{"Ready=False/Busy", "Reconciling=True/Busy"})
	return site.Status.Available == 1
}

// One outage loses nothing, however long it lasts, and even if Status does not know its error.
func TestOutageLosesNoField(t *testing.T) {
	sites := schema.GroupResource{Resource: "sites"}
	outages := map[string]error{
		"a webhook restarts":   errWebhookIsDown,
		"a webhook denies all": apierrors.NewForbidden(sites, "blog", errors.New(`admission webhook "a" denied the request: starting`)),
		"etcd is full":         apierrors.NewInternalError(errors.New("etcdserver: mvcc: database space exceeded")),
		"a database is locked": apierrors.NewInternalError(errors.New("rpc error: code = Unknown desc = database is locked")),
		"a disk is full":       apierrors.NewInternalError(errors.New("no space left on device")),
		"a role is recreated":  apierrors.NewForbidden(sites, "blog", errors.New("the user cannot patch sites/status")),
		"status 408":           apierrors.NewGenericServerResponse(http.StatusRequestTimeout, "patch", sites, "blog", "", 0, true),
	}
	for name, outageErr := range outages {
		for length := 1; length <= 9; length++ {
			t.Run(fmt.Sprintf("%s for %d writes", name, length), func(t *testing.T) {
				isKept := keepsFieldDespite(t, slices.Repeat([]error{outageErr}, length))

				expect.Equal(t, "the field is stored", isKept, true)
			})
		}
	}
}

// Of all orders in which five writes can fail, only one loses the field. In that order, the server
// behaves exactly as if it rejected the field: it accepts only the third write, which lacks it.
func TestOnlyOneOrderOfFailuresLosesAField(t *testing.T) {
	var losing []string
	for number := range 32 {
		order := fmt.Sprintf("%05b", number) // 1 stands for a failed write
		results := make([]error, len(order))
		for i, digit := range order {
			if digit == '1' {
				results[i] = errWebhookIsDown
			}
		}

		if !keepsFieldDespite(t, results) {
			losing = append(losing, order)
		}
	}

	expect.Equal(t, "orders that lose the field", losing, []string{"11011"})
}

// The write that follows Ready=False has an optimistic lock too.
func TestWriteAfterAnOutageKeepsTheConditionsOfOthers(t *testing.T) {
	c, site := newReadySite(t)
	versionBefore := site.ResourceVersion
	writes := 0
	failing := withStatusWriteHook(c, func(ctx context.Context) error {
		writes++
		switch writes {
		case 1, 2:
			return errWebhookIsDown
		case 4: // the third write has stored Ready=False
			theirs := keeptest.SiteNamed(site.Name)
			keeptest.Reload(t, c, theirs)
			theirs.Status.Conditions = append(theirs.Status.Conditions, metav1.Condition{Type: "Scanned", Status: "True", Reason: "Clean"})
			keeptest.Must(t, c.Status().Update(ctx, theirs))
		}
		return nil
	})

	err := recordTransition(t, failing, site)

	expect.ErrorIs(t, "Status", err, errWebhookIsDown)
	expect.Equal(t, "resourceVersion of the caller's copy", site.ResourceVersion, versionBefore)
	want := []string{"Ready=False/Retrying", "Reconciling=True/Retrying", "Scanned=True/Clean"}
	expect.Equal(t, "conditions", storedConditions(t, c, site), want)
}

// A cache with UnsafeDisableDeepCopy must not show a Ready=False whose write has failed.
func TestOutageLeavesTheCachedObjectAlone(t *testing.T) {
	c, site := newReadySite(t)
	cached := site.DeepCopyObject().(*keeptest.Site)
	failing := withStatusWriteHook(withSharedCache(c, cached), func(context.Context) error { return errWebhookIsDown })

	err := recordTransition(t, failing, site)

	expect.ErrorIs(t, "Status", err, errWebhookIsDown)
	expect.Equal(t, "cached Ready", keeptest.ReadyCondition(cached).Status, metav1.ConditionTrue)
}

// The same holds for the Ready=False that reports a panic.
func TestPanicLeavesTheCachedObjectAlone(t *testing.T) {
	c, site := newReadySite(t)
	cached := site.DeepCopyObject().(*keeptest.Site)
	failing := withStatusWriteHook(withSharedCache(c, cached), func(context.Context) error { return errWebhookIsDown })
	defer func() {
		expect.Equal(t, "panic", fmt.Sprint(recover()), "bug")
		expect.Equal(t, "cached Ready", keeptest.ReadyCondition(cached).Status, metav1.ConditionTrue)
	}()

	keeptest.Must(t, keeptest.RunInStatus(t.Context(), failing, site, func(context.Context) error { panic("bug") }))
}

// withSharedCache returns a client that reads cached without a deep copy.
func withSharedCache(c client.WithWatch, cached *keeptest.Site) client.WithWatch {
	return interceptor.NewClient(c, interceptor.Funcs{
		Get: func(_ context.Context, _ client.WithWatch, _ client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
			*obj.(*keeptest.Site) = *cached
			return nil
		},
	})
}

// The note of a failed SaveStatus must not follow Ready=False, or the action would never run.
func TestNoteOfAFailedSaveDoesNotFollowTheRejection(t *testing.T) {
	tests := map[string]struct {
		err      error
		failures int // each case ends just before the write of Ready=False
	}{
		"an outage in one reconcile":  {err: errWebhookIsDown, failures: 3},
		"an outage in two reconciles": {err: errWebhookIsDown, failures: 7},
		"a denial": {
			err:      apierrors.NewBadRequest(`admission webhook "a" denied the request: frozen while Ready`),
			failures: 3,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c, site := newReadySite(t)
			writes, actions := 0, 0
			failing := withStatusWriteHook(c, func(context.Context) error {
				writes++
				if writes <= test.failures {
					return test.err
				}
				return nil
			})
			actOnce := func(ctx context.Context) error {
				if site.Status.Available == 0 {
					site.Status.Available = 1 // the note
					if err := keep.SaveStatus(ctx, failing, site); err != nil {
						return err
					}
					actions++
				}
				return nil
			}

			for writes < test.failures && !t.Failed() {
				expect.ErrorIs(t, "Status", keeptest.RunInStatus(t.Context(), failing, site, actOnce), test.err)
				site = keeptest.SiteNamed(site.Name)
				keeptest.Reload(t, c, site)
			}
			keeptest.Must(t, keeptest.RunInStatus(t.Context(), failing, site, actOnce))

			expect.Equal(t, "actions", actions, 1)
		})
	}
}
