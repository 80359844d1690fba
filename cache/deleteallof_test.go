// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Cached reads must show the effect of the client's own DeleteAllOf before its events arrive.
// startWithoutEvents starts a cache whose watch is paused until server.Release. The cost of a read
// is how long it waits on the fake clock, and which list requests it sends.

// If the response to a DeleteAllOf without a namespace is lost, any cached object may be gone.
func TestDeleteAllOfReachesEveryNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{DefaultNamespaces: namespaceSet("a", "b")},
			configMap("a", "m1", labelled("x", "1")), configMap("a", "m2"), configMap("b", "m3"))
		const serverExecutesIt = true
		r.loseNextAnswer(serverExecutesIt)

		r.wantErrors("lost", r.tryDeleteAllOf())

		got := r.costOf(func() {
			r.wantMissing("a", "")
			r.wantMissing("", "m1")
		})
		expect.Equal(t, "cost of Gets without a name or a namespace", got, noCost)
		r.wantListAtCost(nil, cost{Lists: []string{"namespace=a", "namespace=b"}})
	})
}

// An object with a finalizer outlives DeleteAllOf, and must be shown as terminating.
func TestDeleteAllOfShowsObjectsThatStay(t *testing.T) {
	askServer := cost{
		Wait:  eventWait,
		Lists: []string{"namespace=a !hidden metadata.name=m", "namespace=* !hidden"},
	}
	type testCase struct {
		alreadyTerminating, lateWatch bool
		want                          cost
	}
	tests := map[string]testCase{
		"prompt watch":              {want: noCost},
		"prompt watch, terminating": {alreadyTerminating: true, want: noCost},
		"late watch":                {lateWatch: true, want: askServer},
		"late watch, terminating":   {lateWatch: true, alreadyTerminating: true, want: askServer},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		r := startWithoutEvents(t, cache.Options{DefaultLabelSelector: selector("!hidden")})
		r.server.Put(configMap("a", "m", withFinalizer))
		if tc.alreadyTerminating {
			r.must(r.live.Delete(t.Context(), cm("a", "m")))
		}
		// This object is deleted too, but the cache must not wait for an event of it.
		r.server.Put(configMap("a", "hidden", labelled("hidden", "yes"), withFinalizer))

		r.must(r.tryDeleteAllOf(client.InNamespace("a")))
		if !tc.lateWatch {
			r.server.Release("configmaps")
		}

		r.wantListAtCost([]string{"a/m"}, tc.want)
		if r.get("a", "m").DeletionTimestamp == nil {
			t.Error("a/m has no deletionTimestamp, want it to be terminating")
		}
	})
}

// If a transform changes labels, the cached ones do not tell which objects a DeleteAllOf selected.
func TestFailedDeleteAllOfByALabelThatTheTransformRemoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{DefaultTransform: replaceLabelsWithData},
			configMap("a", "m1", labelled("x", "1")), configMap("a", "m2"), configMap("b", "m3"))
		// The next request deletes one object, and then fails.
		r.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
			r.server.Intercept(nil)
			r.server.Remove("configmaps", "a", "m1")
			return nil, errOutOfOrder
		})

		err := r.tryDeleteAllOf(client.InNamespace("a"), client.HasLabels{"x"})

		r.wantErrors("out of order", err)
		r.wantListed([]string{"a/m2", "b/m3"})
	})
}

// After a DeleteAllOf with an unknown outcome, a Get asks the server only for its own object.
func TestGetAfterFailedDeleteAllOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, traffic := startWithUnrelatedObjects(t, cache.Options{}, 200)
		const serverExecutesIt = false
		r.loseNextAnswer(serverExecutesIt)
		r.wantFailure(r.tryDeleteAllOf(client.InNamespace("a")))
		r.server.Intercept(traffic.intercept) // resume counting

		r.wantFound("a", "unrelated0")

		expect.Equal(t, "objects read from the server", traffic.objects.Load(), 1)
	})
}

// A webhook may refuse one object after others are deleted. That can happen in every reconcile, so
// the cache must learn the result without downloading all objects.
func TestRefusedDeleteAllOf(t *testing.T) {
	lags := map[string]time.Duration{"prompt watch": 0, "late watch": time.Second}
	runCases(t, lags, func(t *testing.T, lag time.Duration) {
		r, traffic := startWithUnrelatedObjects(t, cache.Options{}, 200)
		r.mustCreate(configMapOnNode("goes", "n1"))
		r.mustCreate(configMapOnNode("stays", "n1"))
		time.Sleep(time.Second)
		traffic.delayEvents(lag)
		// The next request deletes one object, and is then denied.
		r.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
			r.server.Intercept(traffic.intercept)
			r.server.Remove("configmaps", "a", "goes")
			r.advanceServerVersion()
			return nil, forbidden("denied")
		})

		err := r.tryDeleteAllOf(client.InNamespace("a"), client.MatchingLabels{"node": "n1"})

		r.wantError("Forbidden", apierrors.IsForbidden, err)
		r.wantListed([]string{"a/stays"}, client.MatchingFields{"node": "n1"})
		expect.Equal(t, "objects read from the server", traffic.objects.Load(), 1)
	})
}

// Even without a grace period, a server first marks a pod as terminating and then removes it. Both
// steps are over when DeleteAllOf returns, so no later read may show the state in between.
func TestDeleteAllOfInTwoSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{}, configMap("a", "m"))
		obj := r.get("a", "m")
		// The next request deletes the ConfigMap as if it were a pod.
		r.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
			resp := servertest.Reply(http.StatusOK, corev1.ConfigMapList{
				TypeMeta: metav1.TypeMeta{Kind: "ConfigMapList"},
				Items:    []corev1.ConfigMap{*obj},
			})
			obj.DeletionTimestamp = new(metav1.Now())
			obj.DeletionGracePeriodSeconds = new(int64(0))
			r.server.Put(obj)
			r.server.Remove("configmaps", "a", "m")
			r.server.Intercept(nil)
			return resp, nil
		})

		r.must(r.tryDeleteAllOf(client.InNamespace("a")))
		r.server.Advance("configmaps") // delivers only the first step's event
		synctest.Wait()

		r.wantListed(nil)
	})
}
