// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// With SkipForbiddenNamespaces, a namespace in which the operator has no RoleBinding must not hold
// up the others. The tests use a fake clock and an in-memory server, whose Hold method pauses the
// watches, and whose Expire method ends them and makes informers list again.

// prepareTenants returns a cache, not yet started, that selects the namespaces a and b by a label
// and skips forbidden ones.
func prepareTenants(t *testing.T, objects ...map[string]any) *rig {
	opts := cache.Options{NamespaceSelector: selector("managed"), SkipForbiddenNamespaces: true}
	namespaces := []map[string]any{
		labelledNamespace("a", "managed=yes"), labelledNamespace("b", "managed=yes"),
	}
	return prepare(t, opts, append(namespaces, objects...)...)
}

// The cache syncs without a forbidden namespace, reports it, and adds it once access is granted.
func TestForbiddenNamespace(t *testing.T) {
	options := map[string]cache.Options{
		"NamespaceSelector": {NamespaceSelector: selector("managed")},
		"DefaultNamespaces": {DefaultNamespaces: namespaceSet("a", "b")},
	}
	runCases(t, options, func(t *testing.T, opts cache.Options) {
		opts.SkipForbiddenNamespaces = true
		r := prepare(t, opts,
			labelledNamespace("a", "managed=yes"), labelledNamespace("b", "managed=yes"),
			configMap("a", "one"), configMap("b", "two"))
		readLog := logged()
		grantAccess := r.forbidNamespace("a")
		began := time.Now()
		events := new(eventLog)
		registration := r.handle(r.informer(&corev1.ConfigMap{}), events.handler())

		r.start()

		r.wantEvents(events, "initial two")
		expect.Equal(t, "HasSynced of the handler", registration.HasSynced(), true)
		r.wantListed([]string{"b/two"})
		r.wantError("Forbidden", apierrors.IsForbidden, r.tryGet("a", "one"))
		r.wantError("Forbidden", apierrors.IsForbidden, r.tryList(client.InNamespace("a")))
		expect.Equal(t, "total wait", time.Since(began), 0)
		expect.Contains(t, "log", readLog(), "no role binding in a")
		expect.Equal(t, "group, kind and namespace in the metric",
			r.metricLabels("forbidden_namespace"), []string{"", "ConfigMap", "a"})

		grantAccess()
		time.Sleep(maxBackoff)

		r.wantEvents(events, "initial one")
		expect.Equal(t, "metric after the grant", r.metricLabels("forbidden_namespace"), nil)
	})
}

// If access is revoked right after a write, its event may never come. Lists across all namespaces
// then return the cached objects instead of waiting or failing.
func TestRevokedNamespaceDoesNotStopLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepareTenants(t, configMap("a", "old"), configMap("b", "two"))
		r.start()
		r.fillCache()
		r.server.Hold("configmaps")
		r.mustCreate(cm("a", "one"))

		r.forbidNamespace("a")
		r.wantListed([]string{"a/old", "b/two"}) // the watch is still open

		r.server.Expire("configmaps")
		time.Sleep(maxBackoff)
		began := time.Now()
		for range 50 {
			r.wantListed([]string{"a/old", "b/two"})
		}
		r.wantError("Forbidden", apierrors.IsForbidden, r.tryGet("a", "one"))
		expect.Equal(t, "wait after the watch was refused", time.Since(began), 0)
	})
}

// The informer of a forbidden namespace retries only after up to a minute. A successful write shows
// that access was granted, so reads must show it without waiting for that retry.
func TestOwnWriteAfterALateRoleBinding(t *testing.T) {
	runWithAndWithout(t, "earlier access", func(t *testing.T, hadAccess bool) {
		r := prepareTenants(t, configMap("a", "old"), configMap("b", "two"))
		r.start()
		if hadAccess {
			r.fillCache()
		}
		grantAccess := r.forbidNamespace("a")
		r.server.Expire("configmaps")
		r.fillCache()
		time.Sleep(5 * time.Minute) // lets the backoff reach its maximum
		began := time.Now()

		grantAccess()
		r.mustCreate(cm("a", "new"))

		r.wantListed([]string{"a/new", "a/old", "b/two"})
		r.wantListed([]string{"a/new", "a/old"}, client.InNamespace("a"))
		r.wantFound("a", "new")
		wantBelow(t, "total wait", time.Since(began), time.Second)
	})
}

// Until the informer of a newly granted namespace retries, other Lists stay cheap and reliable.
func TestLateRoleBindingLeavesOtherTenantsCached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepareTenants(t, configMap("b", "two"))
		r.addIndex("name", indexByName)
		grantAccess := r.forbidNamespace("a")
		r.start()
		time.Sleep(5 * time.Minute)
		synctest.Wait() // a watch may time out at exactly five minutes, so let it reconnect
		grantAccess()
		r.mustCreate(cm("a", "new"))

		// Lists that cannot select the new object send no request. Others survive a server error.
		r.server.Refuse("configmaps", errOutOfOrder)
		r.wantNoRequestsDuring(func() {
			for range 100 {
				r.wantListed([]string{"b/two"}, client.MatchingFields{"name": "two"})
			}
		})
		r.wantListed([]string{"b/two"})

		// When the server works, its response is reused.
		r.server.Refuse("configmaps", nil)
		r.server.Forget()
		for range 100 {
			r.wantListed([]string{"a/new", "b/two"})
		}
		wantBelow(t, "list requests", r.server.Count("LIST"), 3)
	})
}

func TestForbiddenNamespaceFailsListsByDefault(t *testing.T) {
	runWithAndWithout(t, "a filled cache", func(t *testing.T, filled bool) {
		r := start(t, cache.Options{DefaultNamespaces: namespaceSet("a", "b")})
		if filled {
			r.fillCache()
			r.server.Hold("configmaps")
		}
		r.mustCreate(cm("b", "new"))

		r.forbidNamespace("b")

		r.wantErrors("no role binding in b", r.tryList())
	})
}

func TestRevokedNamespaceIsAskedAgainOnlyAfterAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := cache.Options{DefaultNamespaces: namespaceSet("a"), SkipForbiddenNamespaces: true}
		r := startWithoutEvents(t, opts, configMap("a", "old"))
		inA := client.InNamespace("a")
		ignoreOwnWrites := client.DisableReadYourWritesConsistency

		// The informer is wrapped, because client-go's would never sync without access.
		_, isShared := r.informer(&corev1.ConfigMap{}).(toolscache.SharedIndexInformer)
		expect.Equal(t, "the informer is a SharedIndexInformer", isShared, false)

		r.mustCreate(cm("a", "one"))
		r.wantListFromMemory([]string{"a/old"}, inA, ignoreOwnWrites)

		// Access is revoked. Once the watch is refused too, Lists of all namespaces stop asking.
		grantAccess := r.forbidNamespace("a")
		r.wantErrors("no role binding", r.tryList(inA))
		r.server.Expire("configmaps")
		time.Sleep(maxBackoff)
		synctest.Wait()
		r.wantListFromMemory([]string{"a/old"})

		// After a successful write, even a List that ignores own writes asks the server.
		grantAccess()
		r.mustCreate(cm("a", "two"))
		all := []string{"a/old", "a/one", "a/two"}
		r.wantListAtCost(all, cost{Lists: []string{"namespace=a"}}, inA, ignoreOwnWrites)

		// That ends when the watch works again.
		r.server.Release("configmaps")
		time.Sleep(maxBackoff)
		r.server.Hold("configmaps")
		r.mustDelete(cm("a", "two"))
		r.wantListFromMemory(all, inA, ignoreOwnWrites)
	})
}

// The entry AllNamespaces, which covers the rest of the cluster, is never skipped.
func TestOnlyNamedNamespacesCountAsForbidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		namespaces := namespaceSet("a", "b", cache.AllNamespaces)
		r := start(t, cache.Options{DefaultNamespaces: namespaces, SkipForbiddenNamespaces: true})
		r.server.Refuse("configmaps", forbidden("no rights"))

		r.wantErrors("no rights", r.tryGet("b", "m")) // starts only the informer of b
		synctest.Wait()
		expect.Equal(t, "Synced", r.contents()[0].Synced, true)

		r.wantErrors("no rights", r.tryList()) // starts all three
		r.wantNoSyncWithin(time.Second)
		expect.Equal(t, "group, kind and namespace", r.metricLabels("forbidden_namespace"), []string{
			"", "ConfigMap", "a",
			"", "ConfigMap", "b",
		})
	})
}

// A forbidden namespace holds up no read, even if its latest retry has failed for another reason.
func TestForbiddenNamespaceStaysSkippedAfterAnotherError(t *testing.T) {
	failures := map[string]error{
		"throttled": apierrors.NewTooManyRequests("slow down", 0),
		"outage":    errOutOfOrder,
	}
	runCases(t, failures, func(t *testing.T, failure error) {
		r := prepareTenants(t, configMap("a", "one"), configMap("b", "two"))
		grantAccess := r.forbidNamespace("a")
		r.start()
		r.fillCache()
		r.server.Refuse("configmaps", failure)
		grantAccess()
		time.Sleep(maxBackoff)
		began := time.Now()

		r.wantListed([]string{"b/two"})
		r.wantErrors(failure.Error(), r.tryGet("a", "one"))
		expect.Equal(t, "total wait", time.Since(began), 0)

		r.server.Refuse("configmaps", nil)
		time.Sleep(maxBackoff)
		r.wantListed([]string{"a/one", "b/two"})
	})
}
