// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
)

// startLikeANewProject starts a controller that caches no Secrets but has CacheReadsOf, and that
// applies children again and again. It returns the number of requests of the last successful Apply.
func (f *fixture) startLikeANewProject(children func() []client.Object) (lastRequests *atomic.Int32) {
	type counterKey struct{}
	options := withClientCache(client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}})
	mgr := f.newObservedManager(options, func(r *http.Request) {
		if requests, found := r.Context().Value(counterKey{}).(*atomic.Int32); found {
			requests.Add(1)
		}
	})

	lastRequests = &atomic.Int32{}
	lastRequests.Store(-1)
	sync := func(ctx context.Context, site *Site) (ctrl.Result, error) {
		var requests atomic.Int32
		err := dataSet.Apply(context.WithValue(ctx, counterKey{}, &requests), mgr.GetClient(), site, children()...)
		if err == nil {
			lastRequests.Store(requests.Load())
		}
		return ctrl.Result{RequeueAfter: pollInterval}, err
	}
	b := ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().CacheReadsOf(&corev1.Secret{})
	f.must(b.Complete(statusReconciler(mgr.GetClient(), sync)))
	f.start(mgr)
	return lastRequests
}

// With CacheReadsOf, an owner with a password costs no request, and the loss of the password is still
// reported instead of being covered up with a new one.
func TestCachedPasswordCostsNoRequestAndIsStillGuarded(t *testing.T) {
	f := newFixture(t)
	requests := f.startLikeANewProject(func() []client.Object { return f.database("1") })
	f.waitUntilTrue("a reconcile has sent no request", func() bool { return requests.Load() == 0 })

	f.lose(f.password("login"))

	f.waitUntilTrue("the loss is reported", func() bool {
		f.reload(f.site)
		stalled := meta.FindStatusCondition(f.site.Status.Conditions, "Stalled")
		return stalled != nil && stalled.Reason == "DataMissing"
	})
	f.wantGone(f.password("login"))
}
