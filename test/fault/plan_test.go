// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

func TestParsePlan(t *testing.T) {
	for _, want := range []plan{{endsAfter, "create pods default #2"}, {timeoutUnsent, "patch nodes/status a #1"}, {eventsLate, "pods in step 12"}} {
		if got, err := parsePlan(want.String()); err != nil || got != want {
			t.Errorf("%q became %+v, %v", want, got, err)
		}
	}
	if _, err := parsePlan("something else"); err == nil {
		t.Error("a text that is no plan was accepted")
	}
}

func TestInStep(t *testing.T) {
	p := plan{eventsLate, "pods in step 12"}
	if fault, resource := p.inStep(12); fault != eventsLate || resource != "pods" {
		t.Errorf("step 12 has %q for %q", fault, resource)
	}
	for _, step := range []int{1, 2} {
		if fault, _ := p.inStep(step); fault != "" {
			t.Errorf("step %d has %q", step, fault)
		}
	}
}

func TestSample(t *testing.T) {
	all := make([]plan, 50)
	for i := range all {
		all[i].place = string(rune('A' + i))
	}
	first := sample(all, 10, 1)
	if len(first) != 10 || !slices.Equal(first, sample(all, 10, 1)) || slices.Equal(first, sample(all, 10, 2)) {
		t.Errorf("the seed does not decide: %v", first)
	}
	if !slices.IsSortedFunc(first, func(a, b plan) int { return int(a.place[0]) - int(b.place[0]) }) {
		t.Errorf("not in order: %v", first)
	}
	if got := sample(all, 0, 1); len(got) != len(all) {
		t.Errorf("%d plans without a limit", len(got))
	}
}

// On a busy machine, a run can lack a plan. That must not change which others the seed chooses.
func TestMissingPlanDisplacesNoOther(t *testing.T) {
	var all []plan
	for i := range 100 {
		all = append(all, plan{serverError, fmt.Sprintf("patch pods web #%d of step 1", i)})
	}
	usual := sample(all, shortPlans, 0)

	for i, missing := range all {
		got := sample(slices.Concat(all[:i], all[i+1:]), shortPlans, 0)

		for _, want := range usual {
			if want != missing && !slices.Contains(got, want) {
				t.Fatalf("without %q: got %q, want %q among them", missing, got, want)
			}
		}
	}
}

func TestTargetOf(t *testing.T) {
	for _, c := range []struct {
		method, url string
		want        target
	}{
		{http.MethodPost, "/api/v1/namespaces/a/pods", target{verb: "create", resource: "pods", namespace: "a"}},
		{http.MethodPut, "/apis/apps/v1/namespaces/a/deployments/b/status", target{verb: "update", resource: "deployments.apps", subresource: "status", namespace: "a", name: "b"}},
		{http.MethodDelete, "/api/v1/namespaces/a", target{verb: "delete", resource: "namespaces", name: "a"}},
		{http.MethodPut, "/api/v1/namespaces/a/finalize", target{verb: "update", resource: "namespaces", subresource: "finalize", name: "a"}},
		{http.MethodGet, "/api/v1/pods?watch=true", target{verb: "watch", resource: "pods"}},
		{http.MethodGet, "/api/v1/namespaces/a/pods/b", target{verb: "read", resource: "pods", namespace: "a", name: "b"}},
	} {
		if got, ok := targetOf(httptest.NewRequest(c.method, c.url, nil)); !ok || got != c.want {
			t.Errorf("%s %s: %+v, %v", c.method, c.url, got, ok)
		}
	}
	if _, ok := targetOf(httptest.NewRequest(http.MethodGet, "/apis/apps/v1", nil)); ok {
		t.Error("discovery counts as a request for objects")
	}
}
