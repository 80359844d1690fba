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
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// These tests inject faults into a controller's calls to a system outside the cluster. A plan is
// one fault at one place, such as "late arrival of POST /disks/one #1 of step 1".

// fakeCloud provides disks. It creates a second disk of the same name unless the request repeats an
// idempotency key. Over HTTP, the key is the request's body.
type fakeCloud struct {
	mu      sync.Mutex
	disks   []string
	keys    map[string]bool // idempotency keys that have been used
	created int             // including disks that were deleted since
}

func (c *fakeCloud) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.disks, c.keys, c.created = nil, map[string]bool{}, 0
}

func (c *fakeCloud) handle(method, name, key string) (status int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := slices.Index(c.disks, name)
	switch {
	case method == http.MethodPost && c.keys[key]:
		// A repeated request succeeds without effect.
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

func (c *fakeCloud) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	key, _ := io.ReadAll(req.Body)
	w.WriteHeader(c.handle(req.Method, strings.TrimPrefix(req.URL.Path, "/disks/"), string(key)))
}

// diskAPI sends a request about a disk, and reports whether the disk is known.
type diskAPI func(ctx context.Context, method, name, key string) (found bool, err error)

// httpDiskAPI returns a client whose requests get faults from Transport.
func httpDiskAPI(mgr ctrl.Manager, url string) diskAPI {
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
type diskBugs struct{ noIdempotencyKey, keepsFinalizer, ignoresFailedDelete bool }

func (bugs diskBugs) setUp(mgr ctrl.Manager, api diskAPI) error {
	return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
		if app.DeletionTimestamp != nil {
			_, err := api(ctx, http.MethodDelete, app.Name, "")
			if bugs.keepsFinalizer {
				return err
			}
			if err != nil && !bugs.ignoresFailedDelete {
				return err
			}
			return client.RemoveFinalizer(ctx, c, nil, app, finalizer)
		}
		if !controllerutil.ContainsFinalizer(app, finalizer) {
			return client.AddFinalizer(ctx, c, nil, app, finalizer)
		}

		key := string(app.UID)
		if bugs.noIdempotencyKey {
			key = ""
		}
		found, err := api(ctx, http.MethodGet, app.Name, "")
		if err == nil && !found {
			_, err = api(ctx, http.MethodPost, app.Name, key)
		}
		return err
	})
}

// scenario creates and deletes an App. It checks that one disk is created per App, and none leaks.
func (bugs diskBugs) scenario(t *testing.T, disks *fakeCloud) Scenario {
	provider := httptest.NewServer(disks)
	t.Cleanup(provider.Close)
	setup := func(mgr ctrl.Manager) error { return bugs.setUp(mgr, httpDiskAPI(mgr, provider.URL)) }

	scenario := newAppScenario(setup, remove("one"))
	scenario.Reset = disks.reset
	scenario.Check = func(ctx context.Context, _ client.Client) error {
		disks.mu.Lock()
		defer disks.mu.Unlock()
		if disks.created != TimesCreated(ctx, newApp("one", "")) || len(disks.disks) > 0 {
			return fmt.Errorf("%d disks were created, and %d are left", disks.created, len(disks.disks))
		}
		return nil
	}
	return scenario
}

// apiServerPlans are the plans for writes to the API server, which other tests try.
var apiServerPlans = []string{"* apps.example.com"}

// anyPlan lets firstFinding try one plan after another.
const anyPlan = ""

// firstFinding explores with the given plan until it finds a bug, and returns the description.
func firstFinding(t *testing.T, scenario Scenario, onlyPlan string) string {
	t.Helper()
	result := mustExplore(t, scenario, options{only: onlyPlan, skip: apiServerPlans, enough: 1})
	if len(result.findings) == 0 {
		t.Fatalf("the bug was not found: %s", result.summary())
	}
	return result.findings[0].describe(t.Name())
}

// Without an idempotency key, a request that arrives after its retry creates a second disk.
func TestSlowCreationIsFound(t *testing.T) {
	t.Parallel()
	scenario := diskBugs{noIdempotencyKey: true}.scenario(t, &fakeCloud{})

	found := firstFinding(t, scenario, anyPlan)

	wantInOrder(t, found,
		"late arrival of POST /disks/one #1 of step 1",
		"2 disks were created, and 1 are left",
		// The trace of the requests follows.
		"patch apps.example.com default/one #1: 200",
		"GET /disks/one #1: 404",
		"POST /disks/one #1: <== the fault: on its way",
		"POST /disks/one #2: 200",
		"POST /disks/one #1: <== it arrives now",
		"DELETE /disks/one #1: 200",
		"patch apps.example.com")
}

// The late request may also come from the previous leader.
func TestCreationOfAFormerProcessIsFound(t *testing.T) {
	t.Parallel()
	scenario := diskBugs{noIdempotencyKey: true}.scenario(t, &fakeCloud{})

	found := firstFinding(t, scenario, "leader changes during POST /disks/one #1 of step 1")

	wantInOrder(t, found, "2 disks were created", "on its way, but the process has ended",
		"process 2", "POST /disks/one #2: 200", "it arrives now")
}

// A plan cannot refer to a call whose name differs between runs, so the user is told.
func TestHintAboutUnstableCall(t *testing.T) {
	runWith := func(names ...string) *run {
		r := &run{traffic: newTraffic(plan{})}
		for _, name := range names {
			r.traffic.beginCall(t.Context(), call{name: name}, 1)
		}
		return r
	}

	hints := unstableCalls(runWith("POST /disks", "GET /disks/abc"), runWith("POST /disks", "GET /disks/xyz"))

	wantOneHint(t, hints, `"GET /disks/xyz" gets no faults`)
}

// Call injects faults as Transport does, for a client that does not use HTTP.
func TestSlowCreationIsFoundWithoutHTTP(t *testing.T) {
	t.Parallel()
	disks := &fakeCloud{}
	scenario := diskBugs{}.scenario(t, disks)
	scenario.Setup = func(mgr ctrl.Manager) error {
		api := func(ctx context.Context, method, name, key string) (bool, error) {
			return Call(ctx, mgr, method+" disk", func(context.Context) (bool, error) {
				return disks.handle(method, name, key) == http.StatusOK, nil
			})
		}
		return diskBugs{noIdempotencyKey: true}.setUp(mgr, api)
	}

	found := firstFinding(t, scenario, "late arrival of POST disk #1 of step 1")

	wantInOrder(t, found, "2 disks were created", "POST disk #2: ok")
}

// A controller that removes its finalizer although the deletion has failed leaks the disk.
func TestIgnoredErrorOfDeletionIsFound(t *testing.T) {
	t.Parallel()
	scenario := diskBugs{ignoresFailedDelete: true}.scenario(t, &fakeCloud{})

	found := firstFinding(t, scenario, anyPlan)

	wantInOrder(t, found, "DELETE /disks/one #1 of step 2", "1 disks were created, and 1 are left")
}

func TestFinalizerThatStaysIsFound(t *testing.T) {
	t.Parallel()
	const want = "apps.example.com default/one is being deleted, but still has the finalizer example.com/bucket"
	env, disks := server(t), &fakeCloud{}
	scenario := diskBugs{keepsFinalizer: true}.scenario(t, disks)

	// A finalizer that is never removed is an error, which says how to accept it.
	_, err := explore(t.Context(), env, scenario, options{say: silent})
	wantInOrder(t, fmt.Sprint(err), want, `Ignore: []string{"apps.example.com default/one: .metadata.finalizers"}`)

	// The advised entry of Ignore silences it.
	noPlans := options{deadline: time.Now(), say: silent}
	ignoring := scenario
	ignoring.Ignore = []string{"apps.example.com default/one: .metadata.finalizers"}
	result, err := explore(t.Context(), env, ignoring, noPlans)
	harness.Must(t, err)
	expect.Equal(t, "hints with Ignore", result.hints, nil)

	// If the controller uses neither Transport nor Call, it is only a hint.
	directAPI := func(_ context.Context, method, name, key string) (bool, error) {
		return disks.handle(method, name, key) == http.StatusOK, nil
	}
	scenario.Setup = func(mgr ctrl.Manager) error { return diskBugs{keepsFinalizer: true}.setUp(mgr, directAPI) }
	result, err = explore(t.Context(), env, scenario, noPlans)
	harness.Must(t, err)
	wantInOrder(t, result.summary(), "0 problems", "hint: ", want)
}

// A correct controller survives the faults in its external calls without a finding.
func TestCorrectControllerOfDisks(t *testing.T) {
	t.Parallel()
	scenario := diskBugs{}.scenario(t, &fakeCloud{})
	scenario.Skip = []string{"restart", "created twice"} // The second is a mistake for "created again".

	result := mustExplore(t, scenario, options{skip: apiServerPlans})

	wantFindings(t, result, 0)
	// There are 3 faults for GET, 9 each for POST and DELETE, "process away" in both steps,
	// "created again" and "repeated reconciles".
	expect.Equal(t, "plans tried", result.plans, 25)
	expect.Equal(t, "impossible plans", result.impossible, nil)
	wantOneHint(t, result.hints, `"created twice" in Skip matches no plan`)
}

// If a plan recreates the App, a second disk is correct. A Check that fails then gets advice.
func TestAdviceForCheckThatCounts(t *testing.T) {
	found := finding{
		plan:    plan{fault: createdAgain, place: "controllers in step 1"},
		problem: &problem{text: checkFails + "2 disks"},
	}

	wantInOrder(t, found.describe("Test"), "2 disks", "fault.TimesCreated")
}

// An entry of Skip can be a fault such as "restart:", with or without the colon.
func TestSkipByFirstWords(t *testing.T) {
	for _, fault := range stepFaults {
		p := plan{fault: fault, place: "controllers in step 1"}

		expect.Equal(t, fault+" matches in full", p.matches(fault), true)
		expect.Equal(t, fault+" matches without the colon", p.matches(strings.TrimSuffix(fault, ":")), true)
		expect.Equal(t, fault+" matches part of a word", p.matches(fault[:3]), false)
	}
}

// Path segments that look like IDs are masked, because they differ between runs. Versions are kept.
func TestWithoutIDs(t *testing.T) {
	for path, want := range map[string]string{
		"":                                    "/",
		"/v1beta1/zones/example.com/records/": "/v1beta1/zones/example.com/records/",
		"/v2/disks/d-17/size":                 "/v2/disks/*/size",
		"/disks/ABCDEFGHIJKLMNOPQRSTUVWXYZ":   "/disks/*",
	} {
		expect.Equal(t, "withoutIDs of "+path, withoutIDs(path), want)
	}
}

// Transport sends nothing unless it is given the manager that Explore passed to Setup.
func TestTransportOfAnotherManager(t *testing.T) {
	api := httpDiskAPI(nil, "http://127.0.0.1:1")

	_, err := api(t.Context(), http.MethodGet, "one", "")

	expect.ErrorIs(t, "request", err, errOtherManager)
}
