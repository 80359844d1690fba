// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"cmp"
	"context"
	"errors"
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
)

const (
	widgetsV1   = "/apis/example.com/v1"
	widgetsV2   = "/apis/example.com/v2"
	widgetList  = `{"resources":[{"name":"widgets","kind":"Widget"}]}`
	widgetItems = `"resources":[{"resource":"widgets","responseKind":{"kind":"Widget"}}]`
)

var absentKind = schema.GroupKind{Group: "example.com", Kind: "Absent"}

// An answer is the scripted response for a path.
type answer struct {
	code                          int // 0 means 200
	body, contentType, retryAfter string
	delay                         time.Duration
}

func aggregatedGroup(name, versions string) answer {
	return answer{
		body:        `{"items":[{"metadata":{"name":"` + name + `"},"versions":[` + versions + `]}]}`,
		contentType: "application/json; as=APIGroupDiscoveryList;v=v2;g=apidiscovery.k8s.io;charset=utf-8", // as a proxy rewrites it
	}
}

// script is a mapper and its server, which has pods, widgets in v2 and v1, and a group that hangs.
type script struct {
	*lazyMapper
	t          *testing.T
	aggregated bool

	lock    sync.Mutex
	answers map[string]answer
	asked   []string
}

// onBothServers runs a test in virtual time, with and without aggregated discovery.
func onBothServers(t *testing.T, config rest.Config, test func(*testing.T, *script)) {
	for name, aggregated := range map[string]bool{"aggregated": true, "separate": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newScript(t, config, aggregated)) })
		})
	}
}

func newScript(t *testing.T, config rest.Config, aggregated bool) *script {
	s := &script{t: t, aggregated: aggregated, answers: map[string]answer{
		"/api": {body: `{"versions":["v1"]}`},
		"/apis": {body: `{"groups":[{"name":"hangs.io","versions":[{"version":"v1"}]},
			{"name":"example.com","versions":[{"version":"v1"},{"version":"v2"}],"preferredVersion":{"version":"v2"}}]}`},
		"/api/v1":           {body: `{"resources":[{"name":"pods","kind":"Pod"}]}`},
		"/apis/hangs.io/v1": {delay: time.Hour},
		widgetsV1:           {body: widgetList},
		widgetsV2:           {body: widgetList},
	}}
	if aggregated {
		s.set(aggregatedGroup("", `{"version":"v1","resources":[{"resource":"pods","responseKind":{"kind":"Pod"}}]}`), "/api")
		s.set(aggregatedGroup("example.com", `{"version":"v2",`+widgetItems+`},{"version":"v1",`+widgetItems+`}`), "/apis")
	}
	config.Host = "https://server.test"
	m, err := NewDynamicRESTMapper(&config, &http.Client{Transport: s})
	if err != nil {
		t.Fatal(err)
	}
	s.lazyMapper = m.(*lazyMapper)
	return s
}

func (s *script) set(a answer, paths ...string) {
	s.lock.Lock()
	defer s.lock.Unlock()
	for _, path := range paths {
		s.answers[path] = a
	}
}

func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	s.lock.Lock()
	s.asked = append(s.asked, r.URL.Path)
	a := cmp.Or(s.answers[r.URL.Path], answer{code: http.StatusNotFound})
	s.lock.Unlock()
	select {
	case <-time.After(a.delay):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	header := http.Header{"Content-Type": {a.contentType}, "Retry-After": {a.retryAfter}}
	return &http.Response{StatusCode: cmp.Or(a.code, 200), Header: header, Body: io.NopCloser(strings.NewReader(a.body))}, nil
}

// want checks a lookup. Its result is "VERSION/RESOURCE", "no match", "not found" or "failure". It returns the
// paths that were requested meanwhile, sorted.
func (s *script) want(result string, after time.Duration, kind schema.GroupKind, versions ...string) string {
	s.t.Helper()
	s.lock.Lock()
	before, start := len(s.asked), time.Now()
	s.lock.Unlock()
	mapping, err := s.RESTMapping(kind, versions...)
	got := "failure"
	switch {
	case err == nil:
		got = mapping.Resource.Version + "/" + mapping.Resource.Resource
	case meta.IsNoMatchError(err):
		got = "no match"
	case apierrors.IsNotFound(err):
		got = "not found"
	}
	if took := time.Since(start); got != result || took != after {
		s.t.Errorf("%s %v: %s (%v) after %v, want %s after %v", kind, versions, got, err, took, result, after)
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	return strings.Join(slices.Sorted(slices.Values(s.asked[before:])), " ")
}

func TestLookupAsksOnlyForItsGroup(t *testing.T) {
	onBothServers(t, rest.Config{}, func(t *testing.T, s *script) {
		got := []string{
			s.want("v1/widgets", 0, widgetKind, "v1"),
			s.want("v2/widgets", 0, widgetKind),
			s.want("v2/widgets", 0, widgetKind, ""),
			s.want("no match", 0, absentKind, "v1"),
			s.want("no match", 0, schema.GroupKind{Group: "absent.io", Kind: "Absent"}, "v1"),
			s.want("no match", 0, schema.GroupKind{Group: "absent.io", Kind: "Absent"}),
			s.want("no match", 0, absentKind, "v1/widgets"),
		}
		want := []string{"/api /apis", "", "", widgetsV1, "/apis/absent.io/v1", "/apis", ""}
		if !s.aggregated {
			want[0], want[1] = "/api /apis "+widgetsV1, widgetsV1+" "+widgetsV2
		}
		if !slices.Equal(got, want) {
			t.Errorf("asked for %q, want %q", got, want)
		}
	})
}

func TestHangingLookupDelaysNoOther(t *testing.T) {
	onBothServers(t, rest.Config{}, func(t *testing.T, s *script) {
		hanging := schema.GroupKind{Group: "hangs.io", Kind: "Thing"}
		s.want("v1/pods", 0, podKind, "v1")
		var wait sync.WaitGroup
		defer wait.Wait()
		wait.Go(func() { s.want("failure", discoveryTimeout, hanging, "v1") })
		synctest.Wait()
		s.want("v1/widgets", 0, widgetKind, "v1")
		s.want("no match", 0, absentKind, "v1")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		if _, err := s.RESTMappingWithContext(ctx, hanging, "v1"); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Second {
			t.Errorf("a lookup that waits for the same document: %v after %v", err, time.Since(start))
		}
	})
}

// The timeout is the config's, and holds for each request.
func TestDiscoveryTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, rest.Config{Timeout: time.Minute}, false)
		for path, a := range s.answers {
			a.delay += 50 * time.Second
			s.set(a, path)
		}
		s.want("v1/pods", 150*time.Second, podKind, "v1")
		s.want("failure", time.Minute, schema.GroupKind{Group: "hangs.io", Kind: "Thing"}, "v1")
	})
}

func TestDiscoveryRetriesAndRateLimit(t *testing.T) {
	onBothServers(t, rest.Config{QPS: 1, Burst: 3}, func(_ *testing.T, s *script) {
		s.want("v1/pods", 0, podKind, "v1")
		s.set(answer{code: 429, retryAfter: "5"}, widgetsV1)
		time.Sleep(time.Minute)
		time.AfterFunc(time.Second, func() { s.set(answer{body: widgetList}, widgetsV1) })
		for _, seconds := range []time.Duration{5, 0, 0, 1} {
			s.want("no match", seconds*time.Second, absentKind, "v1")
		}
	})
}

// A failure neither proves that a kind is absent, nor is it remembered, nor does it remove what is known.
func TestFailedDiscovery(t *testing.T) {
	for _, failure := range []answer{
		{code: 401}, {code: 403}, {code: 500}, {code: 503}, {code: 200},
		{body: "<login>", contentType: "text/html"}, {body: `{"kind":"Status","status":"Failure"}`},
	} {
		onBothServers(t, rest.Config{}, func(_ *testing.T, s *script) {
			s.want("v1/widgets", 0, widgetKind, "v1")
			s.set(failure, "/api", "/apis", widgetsV1)
			s.want("failure", 0, absentKind, "v1")
			s.want("failure", 0, absentKind)
			s.want("v1/widgets", 0, widgetKind, "v1")
			s.set(answer{body: `{"resources":[{"name":"widgets","kind":"Widget"},{"name":"late","kind":"Absent"}]}`}, widgetsV1)
			s.want("v1/late", 0, absentKind, "v1")
			s.set(failure, widgetsV1)
			s.Reset()
			s.want("v1/widgets", 0, widgetKind, "v1")
		})
	}
}

func TestMissingRoots(t *testing.T) {
	for _, test := range []struct {
		answer      answer
		paths       []string
		pod, widget string
	}{
		{answer{code: 404}, []string{"/api", "/api/v1"}, "no match", "v2/widgets"},
		{answer{code: 403}, []string{"/api"}, "failure", "failure"},
		{answer{body: "{}"}, []string{"/api", "/apis"}, "failure", "failure"},
	} {
		onBothServers(t, rest.Config{}, func(_ *testing.T, s *script) {
			s.set(test.answer, test.paths...)
			s.want(test.pod, 0, podKind)
			s.want(test.widget, 0, widgetKind)
		})
	}
}

func TestStaleVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, rest.Config{}, true)
		s.set(aggregatedGroup("example.com", `{"version":"v2","freshness":"Stale"},{"version":"v1",`+widgetItems+`}`), "/apis")
		s.want("failure", 0, widgetKind, "v2")
		s.want("no match", 0, absentKind, "v1")   // another version is not affected
		s.want("v2/widgets", 0, widgetKind, "v2") // the version answers before the root says so
		s.set(answer{code: 503}, widgetsV2)
		s.want("no match", 0, schema.GroupKind{Group: "absent.io", Kind: "Absent"}) // reads the root again
		s.want("v2/widgets", 0, widgetKind, "v2")
		s.want("v1/widgets", 0, widgetKind)
	})
}

// A root that lags, or comes from a server that is starting, takes nothing away.
func TestIncompleteRoot(t *testing.T) {
	onBothServers(t, rest.Config{}, func(_ *testing.T, s *script) {
		s.want("v1/widgets", 0, widgetKind, "v1")
		s.set(aggregatedGroup("other.io", ""), "/apis")
		s.set(answer{code: 503}, widgetsV1)
		s.want("no match", 0, schema.GroupKind{Group: "absent.io", Kind: "Absent"})
		s.want("v1/widgets", 0, widgetKind, "v1")
	})
}

func TestSlowRootDoesNotReplaceNewerVersion(t *testing.T) {
	onBothServers(t, rest.Config{}, func(_ *testing.T, s *script) {
		s.want("v1/widgets", 0, widgetKind, "v1")
		slow := s.answers["/apis"]
		slow.delay = newVersionsTimeout / 2
		s.set(slow, "/apis")
		var wait sync.WaitGroup
		defer wait.Wait()
		wait.Go(func() { s.want("v1/late", slow.delay, absentKind) })
		synctest.Wait()
		s.set(answer{body: `{"resources":[{"name":"late","kind":"Absent"}]}`}, widgetsV1)
		s.want("v1/late", 0, absentKind, "v1")
	})
}

// After a client's 404 only one lookup, in that version, waits for a server that is down.
func TestResetVersion(t *testing.T) {
	onBothServers(t, rest.Config{}, func(t *testing.T, s *script) {
		gv := widgetKind.WithVersion("v1").GroupVersion()
		s.want("v2/widgets", 0, widgetKind)
		s.set(answer{delay: time.Hour}, "/api", "/apis", widgetsV1, widgetsV2)
		s.ResetVersion(gv)
		s.want("v2/widgets", 0, widgetKind, "v2")
		s.want("v1/widgets", discoveryTimeout, widgetKind, "v1")
		s.want("v1/widgets", 0, widgetKind, "v1")
		s.set(answer{code: 404}, widgetsV1)
		s.set(aggregatedGroup("example.com", `{"version":"v2",`+widgetItems+`}`), "/apis")
		s.ResetVersion(gv)
		s.want("no match", 0, widgetKind, "v1")
		s.want("v2/widgets", 0, widgetKind)
		if len(s.lines) != 0 {
			t.Errorf("lines are left: %v", s.lines)
		}
	})
}

// Of two resources with one kind the later one counts, and every version has the kind List.
func TestUnusualKinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, rest.Config{}, false)
		s.set(answer{body: `{"resources":[{"name":"processedwidgets","kind":"Widget"},{"name":"widgets","kind":"Widget"}]}`}, widgetsV1)
		s.want("v1/widgets", 0, widgetKind, "v1")
		s.want("v1/lists", 0, schema.GroupKind{Kind: "List"}, "v1")
	})
}

func TestResourceWithoutGroup(t *testing.T) {
	onBothServers(t, rest.Config{}, func(t *testing.T, s *script) {
		start := time.Now()
		if kind, err := s.KindFor(schema.GroupVersionResource{Resource: "pods"}); kind.Kind != "Pod" || time.Since(start) > 0 {
			t.Errorf("%v, %v after %v", kind, err, time.Since(start))
		}
		if singular, err := s.ResourceSingularizer("widgets"); singular != "widget" {
			t.Errorf("%q, %v", singular, err)
		}
	})
}

func TestNotFoundVersionIsNoMatch(t *testing.T) {
	err := &ErrResourceDiscoveryFailed{{Version: "v1"}: apierrors.NewNotFound(schema.GroupResource{}, "")}
	if !meta.IsNoMatchError(err) || apierrors.IsNotFound(err) {
		t.Errorf("got %v", err.Unwrap())
	}
}

func TestStray404KeepsListedVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, rest.Config{}, true)
		s.want("v1/pods", 0, podKind, "v1")
		s.set(answer{code: 404}, "/api/v1")
		s.ResetVersion(schema.GroupVersion{Version: "v1"})
		s.want("v1/pods", 0, podKind, "v1")
	})
}

// A server that is down gets one request per lookup, and a 404 for /apis says nothing about a kind or an object.
func TestFailedFirstLookup(t *testing.T) {
	onBothServers(t, rest.Config{}, func(t *testing.T, s *script) {
		core := s.answers["/api"]
		s.set(answer{code: 503}, "/api", "/apis")
		if asked := s.want("failure", 0, widgetKind, "v1"); asked != "/api" {
			t.Errorf("asked for %s", asked)
		}
		core.delay = 59 * time.Second // an API server takes up to a minute
		s.set(core, "/api")
		s.set(answer{code: 404}, "/apis")
		s.want("failure", core.delay, widgetKind, "v1")
	})
}

func TestNewPreferredVersion(t *testing.T) {
	onBothServers(t, rest.Config{}, func(_ *testing.T, s *script) {
		s.want("v2/widgets", 0, widgetKind)
		s.set(answer{body: widgetList}, "/apis/example.com/v3")
		s.set(aggregatedGroup("example.com", `{"version":"v3",`+widgetItems+`},{"version":"v2",`+widgetItems+`}`), "/apis")
		s.want("v3/widgets", 0, widgetKind, "v3")
		s.want("v3/widgets", 0, widgetKind)
	})
}

// A lookup without a version finds new versions of a known group, but does not depend on the root.
func TestKindInNewVersion(t *testing.T) {
	onBothServers(t, rest.Config{}, func(_ *testing.T, s *script) {
		s.want("v2/widgets", 0, widgetKind)
		s.set(answer{delay: time.Hour}, "/apis")
		s.want("no match", newVersionsTimeout, absentKind)
		s.set(aggregatedGroup("example.com", `{"version":"v3","resources":[{"resource":"late","responseKind":{"kind":"Absent"}}]}`), "/apis")
		s.want("v3/late", 0, absentKind)
	})
}
