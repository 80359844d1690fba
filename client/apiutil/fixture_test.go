// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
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

// This file has the fixture for the tests of the mapper's discovery requests. The root documents,
// /api and /apis, list the API groups and their versions. With legacy discovery, each version lists
// its resources in a document of its own. With aggregated discovery, the roots list them too.

type discoveryMode string

const (
	aggregatedDiscovery discoveryMode = "aggregated"
	legacyDiscovery     discoveryMode = "legacy"
)

// The paths of the documents of the group example.com.
const exampleV1Path, exampleV2Path = "/apis/example.com/v1", "/apis/example.com/v2"

// Kinds that the server does not have when a test starts.
var (
	absentKind         = schema.GroupKind{Group: "example.com", Kind: "Absent"}
	kindOfAbsentGroup  = schema.GroupKind{Group: "absent.io", Kind: "Absent"}
	kindOfHangingGroup = schema.GroupKind{Group: "hangs.io", Kind: "Thing"}
)

// A response is what the server returns for a path.
type response struct {
	code                          int // 0 means 200
	body, contentType, retryAfter string
	delay                         time.Duration
}

var hangingResponse = response{delay: time.Hour}

// versionDocument returns the document of a version with one resource.
func versionDocument(plural, kind string) response {
	return response{body: fmt.Sprintf(`{"resources":[{"name":%q,"kind":%q}]}`, plural, kind)}
}

// aggregatedRoot returns a root document with one group. The first version is the preferred one.
func aggregatedRoot(group string, versions ...string) response {
	const format = `{"items":[{"metadata":{"name":%q},"versions":[%s]}]}`
	return response{
		body: fmt.Sprintf(format, group, strings.Join(versions, ",")),
		// The parameters are reordered and extended, as a proxy may do.
		contentType: "application/json; as=APIGroupDiscoveryList;v=v2;g=apidiscovery.k8s.io;charset=utf-8",
	}
}

// versionWith returns the JSON of a version with one resource, for aggregatedRoot.
func versionWith(version, plural, kind string) string {
	const format = `{"version":%q,"resources":[{"resource":%q,"responseKind":{"kind":%q}}]}`
	return fmt.Sprintf(format, version, plural, kind)
}

func widgetsIn(version string) string { return versionWith(version, "widgets", "Widget") }

// A fixture has a mapper, and acts as its server.
type fixture struct {
	t      *testing.T
	mapper *lazyMapper
	mode   discoveryMode

	mu        sync.Mutex
	responses map[string]response // by path; any other path gets a 404
	requested []string            // the paths of all requests
}

// inBothDiscoveryModes runs test in virtual time, with aggregated and with legacy discovery.
func inBothDiscoveryModes(t *testing.T, config rest.Config, test func(*fixture)) {
	for _, mode := range []discoveryMode{aggregatedDiscovery, legacyDiscovery} {
		t.Run(string(mode), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(newFixture(t, config, mode)) })
		})
	}
}

// newFixture serves Pods in v1, Widgets in example.com/v2 (preferred) and v1, and a hanging group.
func newFixture(t *testing.T, config rest.Config, mode discoveryMode) *fixture {
	const legacyGroups = `{"groups":[
		{"name":"hangs.io","versions":[{"version":"v1"}]},
		{"name":"example.com","versions":[{"version":"v1"},{"version":"v2"}],"preferredVersion":{"version":"v2"}}]}`
	f := &fixture{t: t, mode: mode, responses: map[string]response{
		"/api":              {body: `{"versions":["v1"]}`},
		"/apis":             {body: legacyGroups},
		"/api/v1":           versionDocument("pods", "Pod"),
		"/apis/hangs.io/v1": hangingResponse,
		exampleV1Path:       versionDocument("widgets", "Widget"),
		exampleV2Path:       versionDocument("widgets", "Widget"),
	}}
	if mode == aggregatedDiscovery {
		f.serve(aggregatedRoot("", versionWith("v1", "pods", "Pod")), "/api")
		f.serve(aggregatedRoot("example.com", widgetsIn("v2"), widgetsIn("v1")), "/apis")
	}

	config.Host = "https://server.test"
	mapper, err := NewDynamicRESTMapper(&config, &http.Client{Transport: f})
	if err != nil {
		t.Fatal(err)
	}
	f.mapper = mapper.(*lazyMapper)
	return f
}

// serve sets the response to later requests for the given paths.
func (f *fixture) serve(res response, paths ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, path := range paths {
		f.responses[path] = res
	}
}

// slowDown adds a delay to the current response for path.
func (f *fixture) slowDown(path string, delay time.Duration) {
	res := f.responses[path]
	res.delay += delay
	f.serve(res, path)
}

// wantRequests checks which paths were requested since the last call, in any order.
func (f *fixture) wantRequests(paths ...string) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	slices.Sort(f.requested)
	expect.Equal(f.t, "requested paths", f.requested, slices.Sorted(slices.Values(paths)))
	f.requested = nil
}

func (f *fixture) RoundTrip(req *http.Request) (*http.Response, error) {
	f.mu.Lock()
	f.requested = append(f.requested, req.URL.Path)
	res := cmp.Or(f.responses[req.URL.Path], response{code: http.StatusNotFound})
	f.mu.Unlock()

	select {
	case <-time.After(res.delay):
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
	return &http.Response{
		StatusCode: cmp.Or(res.code, http.StatusOK),
		Header:     http.Header{"Content-Type": {res.contentType}, "Retry-After": {res.retryAfter}},
		Body:       io.NopCloser(strings.NewReader(res.body)),
	}, nil
}

// The outcome of a lookup is a version and a resource, such as "v1/pods", or one of these.
const (
	noMatch          = "NoMatch"       // the kind does not exist
	notFound         = "NotFound"      // always wrong, because callers would think that an object is gone
	discoveryFailure = "another error" // the kind may or may not exist
)

type lookupResult struct {
	t              *testing.T
	query, outcome string
	err            error
	took           time.Duration
}

// lookUp calls RESTMapping. Without versions, that looks for the preferred one.
func (f *fixture) lookUp(kind schema.GroupKind, versions ...string) lookupResult {
	start := time.Now()
	mapping, err := f.mapper.RESTMapping(kind, versions...)

	result := lookupResult{t: f.t, query: fmt.Sprint(kind, versions), err: err, took: time.Since(start)}
	switch {
	case err == nil:
		result.outcome = mapping.Resource.Version + "/" + mapping.Resource.Resource
	case meta.IsNoMatchError(err):
		result.outcome = noMatch
	case apierrors.IsNotFound(err):
		result.outcome = notFound
	default:
		result.outcome = discoveryFailure
	}
	return result
}

// want checks that the lookup had the given outcome, without any delay.
func (r lookupResult) want(outcome string) {
	r.t.Helper()
	r.wantAfter(0, outcome)
}

// wantAfter checks that the lookup had the given outcome after exactly that much virtual time.
func (r lookupResult) wantAfter(duration time.Duration, outcome string) {
	r.t.Helper()
	if r.outcome != outcome {
		r.t.Errorf("lookup of %s: got %s (error: %v), want %s", r.query, r.outcome, r.err, outcome)
	}
	expect.Equal(r.t, "duration of the lookup of "+r.query, r.took, duration)
}

// rereadRoot makes the mapper read /apis again, by looking up a kind in an unknown group.
func (f *fixture) rereadRoot() {
	f.t.Helper()
	f.lookUp(kindOfAbsentGroup).want(noMatch)
}
