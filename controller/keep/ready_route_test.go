// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// gatewayRef returns a parentRef with the defaults of Gateway API's CRDs.
func gatewayRef(name string) string {
	return "{group: gateway.networking.k8s.io, kind: Gateway, namespace: infra, name: " + name + "}"
}

// parentEntry returns an item of status.parents.
func parentEntry(ref string, generation int, conditions ...string) string {
	for i, c := range conditions {
		conditions[i] = fmt.Sprintf("{%s, observedGeneration: %d}", c, generation)
	}
	return fmt.Sprintf("{parentRef: %s, controllerName: example.com/gateway, conditions: [%s]}", ref, strings.Join(conditions, ", "))
}

const (
	routeAccepted = `type: Accepted, status: "True", reason: Accepted, message: Route is accepted`
	routeRejected = `type: Accepted, status: "False", reason: NotAllowedByListeners, message: No listener allows it`
	routePending  = `type: Accepted, status: Unknown, reason: Pending`
	refsResolved  = `type: ResolvedRefs, status: "True", reason: ResolvedRefs`
	refsMissing   = `type: ResolvedRefs, status: "False", reason: BackendNotFound, message: Service web not found`
	policyApplies = `type: example.com/PolicyAffected, status: "True", reason: Accepted`
)

func TestReadinessOfRoutes(t *testing.T) {
	const (
		rejects = notReady + "Gateway infra/public reports Accepted=False: No listener allows it"
		silent  = notReady + "Gateway infra/public has not reported Accepted; if that lasts, check that it exists and has a controller"
		behind  = notReady + "Gateway infra/public has not seen the last change"
	)
	public, private := gatewayRef("public"), gatewayRef("private")
	both := public + ", " + private
	accepts, refuses := parentEntry(public, 2, routeAccepted, refsResolved), parentEntry(public, 2, routeRejected, refsResolved)
	for _, test := range []struct{ name, refs, parents, want, wantWithRule string }{
		{"no gateway runs", public, "", "Ready", silent},
		{"it names no parent", "", "", "Ready", notReady + "the condition Accepted is missing"},
		{"accepted", public, accepts, "Ready", "Ready"},
		{"rejected", public, refuses, rejects, rejects},
		{"pending", public, parentEntry(public, 2, routePending), "Ready", notReady + "Gateway infra/public reports Accepted=Unknown: Pending"},
		{"an older spec was accepted", public, parentEntry(public, 1, routeAccepted), "Ready", behind},
		{"an older spec was rejected", public, parentEntry(public, 1, routeRejected), "Ready", behind},
		{"rejected without a generation", public, "{parentRef: " + public + ", conditions: [{" + routeRejected + "}]}", rejects, rejects},
		{"one of two rejects", both, parentEntry(private, 2, routeAccepted) + "," + refuses, "Ready", rejects},
		{"one of two is silent", both, parentEntry(private, 2, routeAccepted), "Ready", silent},
		{"one of two is behind", both, parentEntry(private, 1, routeAccepted) + "," + refuses, "Ready",
			strings.Replace(behind, "public", "private", 1)},
		{"both reject", both, refuses + "," + parentEntry(private, 2, routeRejected),
			strings.Replace(rejects, "public", "private", 1), strings.Replace(rejects, "public", "private", 1)},
		{"both reject, in the other order", both, parentEntry(private, 2, routeRejected) + "," + refuses,
			strings.Replace(rejects, "public", "private", 1), strings.Replace(rejects, "public", "private", 1)},
		{"a former parent has accepted", public, parentEntry(private, 1, routeAccepted) + "," + refuses, rejects, rejects},
		{"a former parent has rejected", public, parentEntry(private, 1, routeRejected) + "," + accepts, "Ready", "Ready"},
		{"accepted, with a policy's entry", public, parentEntry(public, 2, policyApplies) + "," + accepts, "Ready", "Ready"},
		{"rejected, with a policy's entry", public, parentEntry(public, 2, policyApplies) + "," + refuses, rejects, rejects},
		{"only the status has the namespace", "{name: mesh}", parentEntry("{name: mesh, namespace: shop}", 2, routeAccepted), "Ready", "Ready"},
		{"a listener rejects", "{name: own, sectionName: https}", parentEntry("{name: own, sectionName: https}", 2, routeRejected),
			strings.Replace(rejects, "infra/public", "shop/own", 1), strings.Replace(rejects, "infra/public", "shop/own", 1)},
	} {
		for _, kind := range []string{"v1 HTTPRoute", "v1 GRPCRoute", "v1alpha2 TCPRoute"} {
			route := storedAsWeb(t, "gateway.networking.k8s.io/"+kind, "parentRefs: ["+test.refs+"]", "parents: ["+test.parents+"]")
			if got := verdictOf(route); got != test.want {
				t.Errorf("%s, %s:\ngot  %s\nwant %s", kind, test.name, got, test.want)
			}
			if got := verdictOf(keep.With(route, keep.ReadyWhen("Accepted"))); got != test.wantWithRule {
				t.Errorf("%s, %s, with ReadyWhen:\ngot  %s\nwant %s", kind, test.name, got, test.wantWithRule)
			}
		}
	}
}

func TestRouteNeedsItsBackendsOnlyWithTheRule(t *testing.T) {
	public := gatewayRef("public")
	route := storedAsWeb(t, "gateway.networking.k8s.io/v1 HTTPRoute", "parentRefs: ["+public+"]",
		"parents: ["+parentEntry(public, 2, routeAccepted, refsMissing)+"]")
	must(t, keep.Ready(route))
	wantError(t, keep.Ready(keep.With(route, keep.ReadyWhen("Accepted"), keep.ReadyWhen("ResolvedRefs"))),
		"Gateway infra/public reports ResolvedRefs=False: Service web not found")
}

func TestOnlyARouteWithoutConditionsIsJudgedByItsParents(t *testing.T) {
	type HTTPRoute struct{ siteWith[map[string]any] }
	rejected := "parents: [" + parentEntry(gatewayRef("public"), 2, routeRejected) + "]"
	typed := &HTTPRoute{}
	typed.ResourceVersion = "1"
	typed.Status = storedAsWeb(t, "v1 HTTPRoute", "", rejected).Object["status"].(map[string]any)
	wantError(t, keep.Ready(typed), "No listener allows it")

	own := storedAsWeb(t, "example.com/v1 AppRoute", "parentRefs: [{name: public}]", rejected+`, conditions: [{type: Ready, status: "True"}]`)
	for _, obj := range []client.Object{own, keep.With(own, keep.ReadyWhen("Ready")), storedAsWeb(t, "example.com/v1 Family", "", rejected)} {
		must(t, keep.Ready(obj))
	}
}
