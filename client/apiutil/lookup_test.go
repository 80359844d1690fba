// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"context"
	"errors"
	"fmt"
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

// These tests check which discovery documents a lookup reads, and how lookups share requests. The
// root documents, /api and /apis, list groups and versions, and with aggregated discovery also
// their resources. The fixture serves Pods, and Widgets in example.com/v2 (preferred) and v1.
//
// f.lookUp calls RESTMapping. Its outcome is "version/resource", noMatch or discoveryFailure. want
// expects it at once, and wantAfter after an exact amount of virtual time.

// A miss normally rereads documents, but not those that the same lookup has just read.
func TestFirstLookupReadsNoDocumentTwice(t *testing.T) {
	tests := map[string]struct {
		kind        schema.GroupKind
		version     string
		legacyPaths []string // what legacy discovery reads besides the roots
	}{
		"known group, v1":   {kind: absentKind, version: "v1", legacyPaths: []string{exampleV1Path}},
		"known group":       {kind: absentKind, legacyPaths: []string{exampleV1Path, exampleV2Path}},
		"unknown group, v1": {kind: kindOfAbsentGroup, version: "v1", legacyPaths: []string{"/apis/absent.io/v1"}},
		"unknown group":     {kind: kindOfAbsentGroup},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
				f.lookUp(tc.kind, tc.version).want(noMatch)

				wantPaths := []string{"/api", "/apis"}
				if f.mode == legacyDiscovery {
					wantPaths = append(wantPaths, tc.legacyPaths...)
				}
				f.wantRequests(wantPaths...)
			})
		})
	}
}

func TestKnownVersionIsReadAgainOnlyIfTheRootLacksIt(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(widgetKind, "v1").want("v1/widgets")
		f.serve(response{code: http.StatusNotFound}, exampleV1Path)

		// While the root lists the version, the mapper does not notice the 404.
		f.rereadRoot()
		f.lookUp(widgetKind, "v1").want("v1/widgets")

		// Once the root omits it, the mapper checks the version's own document.
		f.serve(aggregatedRoot("other.io"), "/apis")
		f.rereadRoot()
		f.lookUp(widgetKind, "v1").want(noMatch)
	})
}

func TestResetHasEachVersionReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, rest.Config{}, legacyDiscovery)
		f.lookUp(widgetKind).want("v2/widgets")
		f.serve(versionDocument("renamed", "Widget"), exampleV1Path, exampleV2Path)

		f.mapper.Reset()

		f.lookUp(widgetKind, "v1").want("v1/renamed")
		f.lookUp(widgetKind, "v2").want("v2/renamed")
	})
}

// A version that was just installed may be served before the root lists it.
func TestEachVersionOfALookupIsTriedAlthoughTheRootLacksIt(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(podKind, "v1").want("v1/pods") // reads the roots
		f.serve(versionDocument("widgets", "Widget"), "/apis/example.com/v9")

		f.lookUp(widgetKind, "v8", "v9").want("v9/widgets")
	})
}

func TestResetVersionRenewsThePreferredVersion(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(widgetKind).want("v2/widgets")
		rootPreferringV1 := aggregatedRoot("example.com", widgetsIn("v1"), widgetsIn("v2"))
		f.serve(rootPreferringV1, "/apis")

		f.mapper.ResetVersion(schema.GroupVersion{Group: "example.com", Version: "v2"})

		f.lookUp(widgetKind).want("v1/widgets")
	})
}

// While a version's document without the kind is in flight, a later request for the root finds the
// kind. The later one wins.
func TestSlowVersionDoesNotReplaceNewerRoot(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(widgetKind, "v1").want("v1/widgets")
		f.slowDown(exampleV1Path, time.Second)

		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() { f.lookUp(absentKind, "v1").wantAfter(time.Second, "v1/added") })
		synctest.Wait()

		f.serve(aggregatedRoot("example.com", versionWith("v1", "added", "Absent")), "/apis")
		f.rereadRoot()
	})
}

func TestLookupWaitsForARootThatItNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, rest.Config{}, aggregatedDiscovery)
		f.lookUp(widgetKind, "v1").want("v1/widgets")
		f.slowDown("/apis", time.Minute)

		// Only the root can tell whether an unknown group exists.
		f.lookUp(kindOfAbsentGroup).wantAfter(time.Minute, noMatch)

		// Only the root can confirm that a version is gone.
		f.serve(response{code: http.StatusNotFound}, exampleV1Path)
		f.mapper.ResetVersion(schema.GroupVersion{Group: "example.com", Version: "v1"})
		f.lookUp(widgetKind, "v1").wantAfter(time.Minute, "v1/widgets")

		// If the root is broken, a lookup that needs it fails.
		invalidJSON := aggregatedRoot("example.com", "{")
		for _, broken := range []response{{code: http.StatusServiceUnavailable}, {body: "<login>"}, invalidJSON} {
			f.serve(broken, "/apis")
			f.lookUp(kindOfAbsentGroup).want(discoveryFailure)
		}
	})
}

// Lookups take turns to request a document, and share a request that started after they did. Such
// a request must go on if the lookup that sent it is cancelled.
func TestCancelledLookupFailsNoOther(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(widgetKind, "v1").want("v1/widgets")
		f.slowDown(exampleV1Path, 2*time.Second)
		var wg sync.WaitGroup
		defer wg.Wait()

		// The first lookup's request runs from 0s to 2s.
		wg.Go(func() { f.lookUp(absentKind, "v1").wantAfter(2*time.Second, noMatch) })
		synctest.Wait()

		// The second lookup's request runs from 2s to 4s, but the lookup is cancelled at 3s.
		cause := errors.New("leadership lost")
		ctx, cancel := context.WithTimeoutCause(f.t.Context(), 3*time.Second, cause)
		defer cancel()
		wg.Go(func() {
			_, err := f.mapper.RESTMappingWithContext(ctx, absentKind, "v1")
			expect.ErrorIs(f.t, "cancelled lookup", err, cause)
		})
		synctest.Wait()

		// The third lookup shares that request.
		wg.Go(func() { f.lookUp(absentKind, "v1").wantAfter(4*time.Second, noMatch) })

		// The fourth starts at 3s and still waits for its turn, so its request runs from 4s to 6s.
		time.Sleep(3 * time.Second)
		f.lookUp(absentKind, "v1").wantAfter(3*time.Second, noMatch)
	})
}

// Both lookups end with the first one's request. A second request would take another second.
func TestWaitingLookupThatIsAnsweredSendsNothing(t *testing.T) {
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.slowDown("/api", time.Second)
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() { f.lookUp(podKind, "v1").wantAfter(time.Second, "v1/pods") })
		synctest.Wait()

		f.lookUp(podKind, "v1").wantAfter(time.Second, "v1/pods")
	})
}

// Each request takes a second, so the duration of the lookup shows the number of batches.
func TestVersionsAreReadEightAtATime(t *testing.T) {
	durationByCount := map[int]time.Duration{3 * 8: 3 * time.Second, 3*8 + 1: 4 * time.Second}
	for count, wantDuration := range durationByCount {
		t.Run(fmt.Sprintf("%d versions", count), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, rest.Config{}, legacyDiscovery)
				var versions []string
				for i := range count {
					name := fmt.Sprint("v", i+3) // v1 and v2 exist
					versions = append(versions, name)
					f.serve(response{code: http.StatusNotFound, delay: time.Second}, "/apis/example.com/"+name)
				}

				f.lookUp(widgetKind, versions...).wantAfter(wantDuration, noMatch)
			})
		})
	}
}

// The causes are sorted by version, although v2 is preferred. Programs match on the message.
func TestFailedDiscoveryHasTheErrorOfEachVersionInOrder(t *testing.T) {
	const messageFormat = "failed to get API group resources: " +
		"unable to retrieve the complete list of server APIs: example.com/v1: %v, example.com/v2: %v"
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.lookUp(widgetKind).want("v2/widgets")
		f.serve(response{code: http.StatusForbidden}, exampleV1Path)
		f.serve(response{code: http.StatusServiceUnavailable}, exampleV2Path)
		f.requested = nil

		_, err := f.mapper.KindFor(schema.GroupVersionResource{Group: "example.com", Resource: "absent"})

		f.wantRequests(exampleV1Path, exampleV2Path)
		discoveryErr, ok := errors.AsType[*ErrResourceDiscoveryFailed](err)
		if !ok || len(discoveryErr.Unwrap()) != 2 {
			f.t.Fatalf("got error %v, want ErrResourceDiscoveryFailed with two causes", err)
		}
		causes := discoveryErr.Unwrap()
		expect.Equal(f.t, "first cause", apierrors.ReasonForError(causes[0]), "Forbidden")
		expect.Equal(f.t, "second cause", apierrors.ReasonForError(causes[1]), "ServiceUnavailable")
		expect.Equal(f.t, "message", err.Error(), fmt.Sprintf(messageFormat, causes[0], causes[1]))
	})
}

// The less a query says about an unknown resource, the more documents the mapper reads again.
func TestMissingResourceIsLookedForWhereItCanBe(t *testing.T) {
	tests := map[string]struct {
		group, version string
		wantPaths      []string
	}{
		"group and version": {group: "example.com", version: "v1", wantPaths: []string{exampleV1Path}},
		"only a version":    {version: "v1", wantPaths: []string{"/api/v1", "/apis"}},
		"neither":           {wantPaths: []string{"/api/v1", "/api", "/apis"}},
	}
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, rest.Config{}, aggregatedDiscovery)
		f.lookUp(podKind, "v1").want("v1/pods")
		for name, tc := range tests {
			f.requested = nil
			absent := schema.GroupVersionResource{Group: tc.group, Version: tc.version, Resource: "absent"}

			_, err := f.mapper.ResourceFor(absent)

			expect.ErrorIs(t, name, err, &meta.NoResourceMatchError{})
			expect.Equal(t, name+": requested paths", f.requested, tc.wantPaths)
		}

		singular, err := f.mapper.ResourceSingularizer("absent")
		expect.ErrorIs(t, "ResourceSingularizer", err, &meta.NoResourceMatchError{})
		expect.Equal(t, "singular of an unknown resource", singular, "absent")
	})
}

// Other groups also have a resource "pods". Without a group, that name must always mean Pod.
func TestCoreGroupComesFirstWhicheverRootIsNewer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, rest.Config{}, aggregatedDiscovery)
		f.serve(aggregatedRoot("metrics.io", versionWith("v1", "pods", "Usage")), "/apis")

		// After the first miss, /apis was read last. After the second, /api was.
		absentCoreKind := schema.GroupKind{Kind: "Absent"}
		for _, missed := range []schema.GroupKind{kindOfAbsentGroup, absentCoreKind} {
			f.lookUp(missed).want(noMatch)

			kind, err := f.mapper.KindFor(schema.GroupVersionResource{Resource: "pods"})

			expect.ErrorIs(t, "KindFor", err, nil)
			expect.Equal(t, "kind after a lookup of "+missed.String(), kind, podKind.WithVersion("v1"))
		}
	})
}

// Widgets are served as "mice" here, which the mapper could not guess from the kind.
func TestNamesAndScopeAreThoseOfTheServer(t *testing.T) {
	const (
		legacyRoot = `{"groups":[{"name":"example.com","preferredVersion":{"version":"v1"},
			"versions":[{"version":"v1"},{"version":"v2"}]}]}`
		legacyV1     = `{"resources":[{"name":"mice","singularName":"mouse","kind":"Widget","namespaced":true}]}`
		aggregatedV1 = `{"version":"v1","resources":[
			{"resource":"kindless"},
			{"resource":"kindless","responseKind":{}},
			{"resource":"mice","singularResource":"mouse","scope":"Namespaced","responseKind":{"kind":"Widget"}}]}`
	)
	kind := widgetKind.WithVersion("v1")
	want := &meta.RESTMapping{
		Resource:         kind.GroupVersion().WithResource("mice"),
		GroupVersionKind: kind,
		Scope:            meta.RESTScopeNamespace,
	}
	inBothDiscoveryModes(t, rest.Config{}, func(f *fixture) {
		f.serve(response{body: legacyV1}, exampleV1Path)
		f.serve(response{body: legacyRoot}, "/apis")
		if f.mode == aggregatedDiscovery {
			f.serve(aggregatedRoot("example.com", aggregatedV1), "/apis")
		}

		for _, versions := range [][]string{nil, {"v1"}} {
			got, err := f.mapper.RESTMapping(widgetKind, versions...)
			if err != nil || *got != *want {
				f.t.Errorf("RESTMapping(%q) = %v, %v; want %v", versions, got, err, want)
			}
		}

		singular, err := f.mapper.ResourceSingularizer("mice")
		expect.ErrorIs(f.t, "ResourceSingularizer", err, nil)
		expect.Equal(f.t, "singular of mice", singular, "mouse")

		// The mapper adds the list kind, but no empty kind, and no kind of another group.
		f.lookUp(ListKind(kind).GroupKind(), "v1").want("v1/widgetlists")
		f.lookUp(schema.GroupKind{Group: "example.com", Kind: ""}, "v1").want(noMatch)
		f.lookUp(schema.GroupKind{Group: "example.com", Kind: "Pod"}, "v1").want(noMatch)
	})
}
