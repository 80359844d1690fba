// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check how the mapper copes with slow, failing and changing discovery documents. The
// root documents, /api and /apis, list groups and versions, and with aggregated discovery also
// their resources. The fixture serves Pods, and Widgets in example.com/v2 (preferred) and v1.
//
// f.lookUp calls RESTMapping. Its outcome is "version/resource", noMatch or discoveryFailure. want
// expects it at once, and wantAfter after an exact amount of virtual time.

// Apart from the roots, a lookup reads only documents that could contain its kind.
func TestLookupAsksOnlyForItsGroup(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(widgetKind, "v1").want("v1/widgets")
		if f.mode == legacyDiscovery {
			f.wantRequests("/api", "/apis", exampleV1Path)
		} else {
			f.wantRequests("/api", "/apis")
		}

		f.lookUp(widgetKind).want("v2/widgets")
		if f.mode == legacyDiscovery {
			f.wantRequests(exampleV1Path, exampleV2Path)
		}
		f.lookUp(widgetKind, "").want("v2/widgets") // an empty version means any
		f.wantRequests()                            // none

		f.lookUp(absentKind, "v1").want(noMatch)
		f.wantRequests(exampleV1Path)

		f.lookUp(kindOfAbsentGroup, "v1").want(noMatch)
		f.wantRequests("/apis/absent.io/v1")

		f.lookUp(kindOfAbsentGroup).want(noMatch)
		f.wantRequests("/apis")

		// A version with a slash would turn into the path of something else.
		f.lookUp(absentKind, "v1/widgets").want(noMatch)
		f.wantRequests() // none
	})
}

// A group whose server hangs must not block lookups in other groups.
func TestHangingLookupDelaysNoOther(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(podKind, "v1").want("v1/pods")
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() { f.lookUp(kindOfHangingGroup, "v1").wantAfter(discoveryTimeout, discoveryFailure) })
		synctest.Wait()

		f.lookUp(widgetKind, "v1").want("v1/widgets")
		f.lookUp(absentKind, "v1").want(noMatch)

		// A lookup in the same group waits, but only until its own deadline.
		ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		_, err := f.mapper.RESTMappingWithContext(ctx, kindOfHangingGroup, "v1")
		expect.ErrorIs(f.t, "lookup with a deadline", err, context.DeadlineExceeded)
		expect.Equal(f.t, "its duration", time.Since(start), time.Second)
	})
}

// The config's timeout limits each request, not the lookup as a whole.
func TestDiscoveryTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout, delay = time.Minute, 50 * time.Second
		f := newFixture(t, rest.Config{Timeout: timeout}, legacyDiscovery)
		for path := range f.responses {
			f.slowDown(path, delay)
		}

		f.lookUp(podKind, "v1").wantAfter(3*delay, "v1/pods") // /api, /apis and /api/v1
		f.lookUp(kindOfHangingGroup, "v1").wantAfter(timeout, discoveryFailure)
	})
}

// Discovery obeys Retry-After and the config's rate limit.
func TestDiscoveryRetriesAndRateLimit(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{QPS: 1, Burst: 3}, func(f *fixture) {
		f.lookUp(podKind, "v1").want("v1/pods")
		time.Sleep(time.Minute) // refills the burst

		// The server is overloaded for a second, and asks for a retry after five.
		f.serve(response{code: http.StatusTooManyRequests, retryAfter: "5"}, exampleV1Path)
		time.AfterFunc(time.Second, func() { f.serve(versionDocument("widgets", "Widget"), exampleV1Path) })
		f.lookUp(absentKind, "v1").wantAfter(5*time.Second, noMatch)

		// The retry and two more requests use up the burst, so the next one waits.
		f.lookUp(absentKind, "v1").want(noMatch)
		f.lookUp(absentKind, "v1").want(noMatch)
		f.lookUp(absentKind, "v1").wantAfter(time.Second, noMatch)
	})
}

// A failed request says nothing about which kinds exist.
func TestFailedDiscovery(t *testing.T) {
	const withAbsentKind = `{"resources":[{"name":"widgets","kind":"Widget"},{"name":"added","kind":"Absent"}]}`
	failures := map[string]response{
		"unauthorized":      {code: http.StatusUnauthorized},
		"forbidden":         {code: http.StatusForbidden},
		"internal error":    {code: http.StatusInternalServerError},
		"unavailable":       {code: http.StatusServiceUnavailable},
		"empty body":        {code: http.StatusOK},
		"login page":        {body: "<login>", contentType: "text/html"},
		"200 with a Status": {body: `{"kind":"Status","status":"Failure"}`},
	}
	for name, failure := range failures {
		t.Run(name, func(t *testing.T) {
			inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
				f.lookUp(widgetKind, "v1").want("v1/widgets")

				// An unknown kind gets an error other than NoMatch, and a known kind stays known.
				f.serve(failure, "/api", "/apis", exampleV1Path)
				f.lookUp(absentKind, "v1").want(discoveryFailure)
				f.lookUp(absentKind).want(discoveryFailure)
				f.lookUp(widgetKind, "v1").want("v1/widgets")

				// The failure is not remembered.
				f.serve(response{body: withAbsentKind}, exampleV1Path)
				f.lookUp(absentKind, "v1").want("v1/added")

				// Even after Reset, the mapper falls back on what it knew.
				f.serve(failure, exampleV1Path)
				f.mapper.Reset()
				f.lookUp(widgetKind, "v1").want("v1/widgets")
			})
		})
	}
}

// An extension API server has no core group, which is fine. Other gaps in the roots are failures.
func TestMissingRoots(t *testing.T) {
	tests := map[string]struct {
		paths               []string
		response            response
		wantPod, wantWidget string
	}{
		"no core group": {
			paths: []string{"/api", "/api/v1"}, response: response{code: http.StatusNotFound},
			wantPod: noMatch, wantWidget: "v2/widgets",
		},
		"core group is forbidden": {
			paths: []string{"/api"}, response: response{code: http.StatusForbidden},
			wantPod: discoveryFailure, wantWidget: discoveryFailure,
		},
		"no groups at all": {
			paths: []string{"/api", "/apis"}, response: response{body: "{}"},
			wantPod: discoveryFailure, wantWidget: discoveryFailure,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
				f.serve(tc.response, tc.paths...)

				f.lookUp(podKind).want(tc.wantPod)
				f.lookUp(widgetKind).want(tc.wantWidget)
			})
		})
	}
}

// An aggregated root marks a version as stale if its extension API server is unreachable.
func TestStaleVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const staleV2 = `{"version":"v2","freshness":"Stale"}`
		f := newFixture(t, rest.Config{}, aggregatedDiscovery)
		f.serve(aggregatedRoot("example.com", staleV2, widgetsIn("v1")), "/apis")

		// Only the stale version fails.
		f.lookUp(widgetKind, "v2").want(discoveryFailure)
		f.lookUp(absentKind, "v1").want(noMatch)

		// The next lookup tries the version's own document, which already works.
		f.lookUp(widgetKind, "v2").want("v2/widgets")

		// When the version is stale again, its kinds stay known, but it is not preferred.
		f.serve(response{code: http.StatusServiceUnavailable}, exampleV2Path)
		f.rereadRoot()
		f.lookUp(widgetKind, "v2").want("v2/widgets")
		f.lookUp(widgetKind).want("v1/widgets")
	})
}

// A server that is starting may omit groups from its root. That alone removes no known kind.
func TestIncompleteRoot(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(widgetKind, "v1").want("v1/widgets")

		f.serve(aggregatedRoot("other.io"), "/apis")
		f.serve(response{code: http.StatusServiceUnavailable}, exampleV1Path)
		f.rereadRoot()

		f.lookUp(widgetKind, "v1").want("v1/widgets")
	})
}

// While a root without the kind is in flight, a later request finds the kind. The later one wins.
func TestSlowRootDoesNotReplaceNewerVersion(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		const rootDelay = newVersionsTimeout / 2 // short enough for the lookup to wait
		f.lookUp(widgetKind, "v1").want("v1/widgets")
		f.slowDown("/apis", rootDelay)

		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() { f.lookUp(absentKind).wantAfter(rootDelay, "v1/added") })
		synctest.Wait()

		f.serve(versionDocument("added", "Absent"), exampleV1Path)
		f.lookUp(absentKind, "v1").want("v1/added")
	})
}

// A client calls ResetVersion after a 404, so that the mapper reads that one version again.
func TestResetVersion(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		exampleV1 := schema.GroupVersion{Group: "example.com", Version: "v1"}
		f.lookUp(widgetKind).want("v2/widgets")

		// If the server hangs, only the first lookup in that version waits for it.
		f.serve(hangingResponse, "/api", "/apis", exampleV1Path, exampleV2Path)
		f.mapper.ResetVersion(exampleV1)
		f.lookUp(widgetKind, "v2").want("v2/widgets")
		f.lookUp(widgetKind, "v1").wantAfter(discoveryTimeout, "v1/widgets")
		f.lookUp(widgetKind, "v1").want("v1/widgets")

		// If the version is really gone, the mapper forgets it.
		f.serve(response{code: http.StatusNotFound}, exampleV1Path)
		f.serve(aggregatedRoot("example.com", widgetsIn("v2")), "/apis")
		f.mapper.ResetVersion(exampleV1)
		f.lookUp(widgetKind, "v1").want(noMatch)
		f.lookUp(widgetKind).want("v2/widgets")

		expect.Equal(f.t, "leaked queues of waiting lookups", len(f.mapper.locks), 0)
	})
}

// If two resources have the same kind, the later one wins. Every version also has the kind List.
func TestUnusualKinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, rest.Config{}, legacyDiscovery)
		f.serve(response{body: `{"resources":[
			{"name":"processedwidgets","kind":"Widget"},
			{"name":"widgets","kind":"Widget"}]}`}, exampleV1Path)

		f.lookUp(widgetKind, "v1").want("v1/widgets")
		f.lookUp(schema.GroupKind{Kind: "List"}, "v1").want("v1/lists")
	})
}

// A bare resource name matches in any group. A match in the core group waits for no other group.
func TestResourceWithoutGroup(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		start := time.Now()
		kind, err := f.mapper.KindFor(schema.GroupVersionResource{Resource: "pods"})
		expect.ErrorIs(f.t, "KindFor", err, nil)
		expect.Equal(f.t, "kind of pods", kind.Kind, "Pod")
		expect.Equal(f.t, "duration of KindFor", time.Since(start), 0)

		singular, err := f.mapper.ResourceSingularizer("widgets")
		expect.ErrorIs(f.t, "ResourceSingularizer", err, nil)
		expect.Equal(f.t, "singular of widgets", singular, "widget")
	})
}

// Callers take NotFound to mean that an object is gone, so a missing version must not match it.
func TestNotFoundVersionIsNoMatch(t *testing.T) {
	err := &ErrResourceDiscoveryFailed{{Version: "v1"}: apierrors.NewNotFound(schema.GroupResource{}, "")}

	expect.Equal(t, "IsNoMatchError", meta.IsNoMatchError(err), true)
	expect.Equal(t, "IsNotFound", apierrors.IsNotFound(err), false)
}

// A 404 for a version's document does not remove a version that the aggregated root still lists.
func TestStray404KeepsListedVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, rest.Config{}, aggregatedDiscovery)
		f.lookUp(podKind, "v1").want("v1/pods")

		f.serve(response{code: http.StatusNotFound}, "/api/v1")
		f.mapper.ResetVersion(schema.GroupVersion{Version: "v1"})

		f.lookUp(podKind, "v1").want("v1/pods")
	})
}

// Until the mapper has read both roots, it cannot tell that a kind is missing, so a lookup fails.
func TestFailedFirstLookup(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		coreRoot := f.responses["/api"]

		// A server that is down gets only one request.
		f.serve(response{code: http.StatusServiceUnavailable}, "/api", "/apis")
		f.lookUp(widgetKind, "v1").want(discoveryFailure)
		f.wantRequests("/api")

		// The lookup waits for a slow root. A 404 for /apis is neither NoMatch nor NotFound.
		coreRoot.delay = 59 * time.Second // an API server may take up to a minute
		f.serve(coreRoot, "/api")
		f.serve(response{code: http.StatusNotFound}, "/apis")
		f.lookUp(widgetKind, "v1").wantAfter(coreRoot.delay, discoveryFailure)
	})
}

// Once the mapper has seen a new version, it checks again which version is preferred.
func TestNewPreferredVersion(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(widgetKind).want("v2/widgets")

		f.serve(versionDocument("widgets", "Widget"), "/apis/example.com/v3")
		f.serve(aggregatedRoot("example.com", widgetsIn("v3"), widgetsIn("v2")), "/apis")

		f.lookUp(widgetKind, "v3").want("v3/widgets")
		f.lookUp(widgetKind).want("v3/widgets")
	})
}

// If no known version has the kind, a lookup asks the root for new versions, but only briefly.
func TestKindInNewVersion(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(widgetKind).want("v2/widgets")

		f.serve(hangingResponse, "/apis")
		f.lookUp(absentKind).wantAfter(newVersionsTimeout, noMatch)

		f.serve(aggregatedRoot("example.com", versionWith("v3", "added", "Absent")), "/apis")
		f.lookUp(absentKind).want("v3/added")
	})
}
