// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// cloud is a provider of disks. It allows two disks of one name, unless their requests have the same key.
type cloud struct {
	mu      sync.Mutex
	disks   []string
	keys    map[string]bool
	created int
}

func (c *cloud) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.disks, c.keys, c.created = nil, map[string]bool{}, 0
}

func (c *cloud) handle(method, name, key string) (status int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := slices.Index(c.disks, name)
	switch {
	case method == http.MethodPost && c.keys[key]:
	case method == http.MethodPost:
		c.disks = append(c.disks, name)
		c.keys[key] = key != ""
		c.created++
	case at < 0:
		return http.StatusNotFound
	case method == http.MethodDelete:
		c.disks = slices.Delete(c.disks, at, at+1)
	}
	return http.StatusOK
}

func (c *cloud) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	key, _ := io.ReadAll(req.Body)
	w.WriteHeader(c.handle(req.Method, strings.TrimPrefix(req.URL.Path, "/disks/"), string(key)))
}

// diskAPI sends a request about a disk, and reports whether the disk is known.
type diskAPI func(ctx context.Context, method, name, key string) (found bool, err error)

func overHTTP(mgr ctrl.Manager, url string) diskAPI {
	c := &http.Client{Transport: Transport(mgr, nil)}
	return func(ctx context.Context, method, name, key string) (bool, error) {
		req, err := http.NewRequestWithContext(ctx, method, url+"/disks/"+name, strings.NewReader(key))
		if err != nil {
			return false, err
		}
		res, err := c.Do(req)
		if err != nil {
			return false, err
		}
		if res.StatusCode != http.StatusOK && res.StatusCode != http.StatusNotFound {
			err = errors.New(res.Status)
		}
		return res.StatusCode == http.StatusOK, errors.Join(err, res.Body.Close())
	}
}

// diskBugs are the mistakes of a controller that has a disk for each App. The zero value has none.
type diskBugs struct{ noKey, keepsFinalizer, ignoresFailedDelete bool }

func (bugs diskBugs) setUp(mgr ctrl.Manager, api diskAPI) error {
	return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
		if app.DeletionTimestamp != nil {
			_, err := api(ctx, http.MethodDelete, app.Name, "")
			if err != nil && !bugs.ignoresFailedDelete || bugs.keepsFinalizer {
				return err
			}
			return client.RemoveFinalizer(ctx, c, nil, app, finalizer)
		}
		if !controllerutil.ContainsFinalizer(app, finalizer) {
			return client.AddFinalizer(ctx, c, nil, app, finalizer)
		}
		key := string(app.UID)
		if bugs.noKey {
			key = ""
		}
		found, err := api(ctx, http.MethodGet, app.Name, "")
		if err == nil && !found {
			_, err = api(ctx, http.MethodPost, app.Name, key)
		}
		return err
	})
}

// scenario creates and deletes an App. Its controller talks to the cloud with HTTP.
func (bugs diskBugs) scenario(t *testing.T, disks *cloud) Scenario {
	provider := httptest.NewServer(disks)
	t.Cleanup(provider.Close)
	s := scenarioOf(func(mgr ctrl.Manager) error { return bugs.setUp(mgr, overHTTP(mgr, provider.URL)) }, remove("one"))
	s.Reset = disks.reset
	s.Check = func(ctx context.Context, _ client.Client) error {
		disks.mu.Lock()
		defer disks.mu.Unlock()
		if disks.created != TimesCreated(ctx, newApp("one", "")) || len(disks.disks) > 0 {
			return fmt.Errorf("%d disks were created, and %d are left", disks.created, len(disks.disks))
		}
		return nil
	}
	return s
}

// aboutApps are the plans for writes to the API server, which other tests try.
var aboutApps = []string{"* apps.example.com"}

// firstFinding explores until it has a finding, and returns its report.
func firstFinding(t *testing.T, s Scenario, only string) string {
	t.Helper()
	r, err := explore(t.Context(), server(t), s, options{only: only, skip: aboutApps, enough: 1, say: silent})
	harness.Must(t, err)
	if len(r.findings) == 0 {
		t.Fatalf("the bug was not found: %s", r.summary())
	}
	return r.findings[0].describe(t.Name())
}

func wantInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, part := range parts {
		var found bool
		_, rest, found = strings.Cut(rest, part)
		if !found {
			t.Fatalf("%q is missing, or not in its place:\n%s", part, text)
		}
	}
}

func TestSlowCreationIsFound(t *testing.T) {
	t.Parallel()
	wantInOrder(t, firstFinding(t, diskBugs{noKey: true}.scenario(t, &cloud{}), ""),
		"late arrival of POST /disks/one #1 of step 1", "2 disks were created, and 1 are left",
		"patch apps.example.com default/one #1: 200", "GET /disks/one #1: 404", "POST /disks/one #1: <== the fault: on its way",
		"POST /disks/one #2: 200", "POST /disks/one #1: <== it arrives now", "DELETE /disks/one #1: 200", "patch apps.example.com")
}

func TestCreationOfAFormerProcessIsFound(t *testing.T) {
	t.Parallel()
	wantInOrder(t, firstFinding(t, diskBugs{noKey: true}.scenario(t, &cloud{}), "leader changes during POST /disks/one #1 of step 1"),
		"2 disks were created", "on its way, but the process has ended", "process 2", "POST /disks/one #2: 200", "it arrives now")
}

func TestHintAboutUnstableCall(t *testing.T) {
	runWith := func(names ...string) *run {
		r := &run{traffic: newTraffic(plan{})}
		for _, name := range names {
			r.traffic.beginCall(t.Context(), call{name: name}, 1)
		}
		return r
	}
	got := unstableCalls(runWith("POST /disks", "GET /disks/abc"), runWith("POST /disks", "GET /disks/xyz"))
	if len(got) != 1 || !strings.HasPrefix(got[0], `"GET /disks/xyz" gets no faults`) {
		t.Errorf("the hints are %q", got)
	}
}

func TestSlowCreationIsFoundWithoutHTTP(t *testing.T) {
	t.Parallel()
	disks := &cloud{}
	s := diskBugs{}.scenario(t, disks)
	s.Setup = func(mgr ctrl.Manager) error {
		return diskBugs{noKey: true}.setUp(mgr, func(ctx context.Context, method, name, key string) (bool, error) {
			return Call(ctx, mgr, method+" disk", func(context.Context) (bool, error) {
				return disks.handle(method, name, key) == http.StatusOK, nil
			})
		})
	}
	wantInOrder(t, firstFinding(t, s, "late arrival of POST disk #1 of step 1"), "2 disks were created", "POST disk #2: ok")
}

func TestIgnoredErrorOfDeletionIsFound(t *testing.T) {
	t.Parallel()
	s := diskBugs{ignoresFailedDelete: true}.scenario(t, &cloud{})
	wantInOrder(t, firstFinding(t, s, ""), "DELETE /disks/one #1 of step 2", "1 disks were created, and 1 are left")
}

func TestFinalizerThatStaysIsFound(t *testing.T) {
	t.Parallel()
	const want = "apps.example.com default/one is being deleted, but still has the finalizer example.com/bucket"
	env, disks := server(t), &cloud{}
	s := diskBugs{keepsFinalizer: true}.scenario(t, disks)
	_, err := explore(t.Context(), env, s, options{say: silent})
	wantInOrder(t, fmt.Sprint(err), want, `Ignore: []string{"apps.example.com default/one: .metadata.finalizers"}`)

	noPlans := options{deadline: time.Now(), say: silent}
	ignoring := s
	ignoring.Ignore = []string{"apps.example.com default/one: .metadata.finalizers"}
	r, err := explore(t.Context(), env, ignoring, noPlans)
	if err != nil || len(r.hints) > 0 {
		t.Errorf("with Ignore: %v, %+v", err, r)
	}

	s.Setup = func(mgr ctrl.Manager) error { // without outside calls, it is only a hint
		return diskBugs{keepsFinalizer: true}.setUp(mgr, func(_ context.Context, method, name, key string) (bool, error) {
			return disks.handle(method, name, key) == http.StatusOK, nil
		})
	}
	r, err = explore(t.Context(), env, s, noPlans)
	harness.Must(t, err)
	wantInOrder(t, r.summary(), "0 problems", "hint: ", want)
}

func TestCorrectControllerOfDisks(t *testing.T) {
	t.Parallel()
	s := diskBugs{}.scenario(t, &cloud{})
	s.Skip = []string{"restart", "created twice"}
	r, err := explore(t.Context(), server(t), s, options{skip: aboutApps, say: silent})
	harness.Must(t, err)
	for _, f := range r.findings {
		t.Errorf("blamed without reason: %s", f.describe(t.Name()))
	}
	// 3 faults of the lookup, 9 each of the creation and the deletion, 2 absences, "created again" and "repeated reconciles".
	const hint = `"created twice" in Skip matches no plan`
	if r.plans != 25 || len(r.impossible) > 0 || len(r.hints) != 1 || !strings.HasPrefix(r.hints[0], hint) {
		t.Error(r.summary())
	}
}

func TestAdviceForCheckThatCounts(t *testing.T) {
	f := finding{plan: plan{createdAgain, "controllers in step 1"}, problem: &problem{text: checkFails + "2 disks"}}
	wantInOrder(t, f.describe("Test"), "2 disks", "fault.TimesCreated")
}

func TestSkipByFirstWords(t *testing.T) {
	for _, fault := range stepFaults {
		p := plan{fault, "controllers in step 1"}
		if !p.matches(fault) || !p.matches(strings.TrimSuffix(fault, ":")) || p.matches(fault[:3]) {
			t.Errorf("%q is not skipped by exactly its first words", p)
		}
	}
}

func TestWithoutIDs(t *testing.T) {
	for path, want := range map[string]string{
		"": "/", "/v1beta1/zones/example.com/records/": "/v1beta1/zones/example.com/records/", "/v2/disks/d-17/size": "/v2/disks/*/size",
		"/disks/ABCDEFGHIJKLMNOPQRSTUVWXYZ": "/disks/*",
	} {
		if got := withoutIDs(path); got != want {
			t.Errorf("%q became %q, want %q", path, got, want)
		}
	}
}

func TestTransportOfAnotherManager(t *testing.T) {
	_, err := overHTTP(nil, "http://127.0.0.1:1")(t.Context(), http.MethodGet, "one", "")
	if !errors.Is(err, errOtherManager) {
		t.Errorf("got %v", err)
	}
}
