// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A route of Gateway API has its conditions in status.parents, with an entry for each Gateway. By
// default, it is ready if any parent accepts it. With ReadyWhen("Accepted"), all parents that
// it names must accept it. The routes in these tests are in the namespace "shop", at generation 2.

// The conditions of an entry, and the generations that they may describe.
const (
	routeAccepted = "Accepted=True, reason: Accepted, message: Route is accepted"
	routeRejected = "Accepted=False, reason: NotAllowedByListeners, message: No listener allows it"
	routePending  = "Accepted=Unknown, reason: Pending"
	refsResolved  = "ResolvedRefs=True, reason: ResolvedRefs"
	refsMissing   = "ResolvedRefs=False, reason: BackendNotFound, message: Service web not found"
	policyApplies = "example.com/PolicyAffected=True, reason: Accepted"

	forCurrentSpec = ", observedGeneration: 2"
	forOldSpec     = ", observedGeneration: 1"
	forUnknownSpec = ""
)

// Values of parentRef. The first two have the defaults that the CRDs of Gateway API fill in.
const (
	publicRef   = "{group: gateway.networking.k8s.io, kind: Gateway, namespace: infra, name: public}"
	privateRef  = "{group: gateway.networking.k8s.io, kind: Gateway, namespace: infra, name: private}"
	ownRef      = "{name: own}"
	ownHTTPSRef = "{name: own, sectionName: https}"
	otherRef    = "{name: other}"
)

// parentEntry returns the YAML of an entry in status.parents.
func parentEntry(ref, generation string, conditions ...string) string {
	for i := range conditions {
		conditions[i] += generation
	}
	return fmt.Sprintf("{parentRef: %s, controllerName: example.com/gateway, %s}", ref, conditionsYAML(conditions...))
}

func acceptingEntry(ref string) string { return parentEntry(ref, forCurrentSpec, routeAccepted) }
func rejectingEntry(ref string) string { return parentEntry(ref, forCurrentSpec, routeRejected) }

func rejectedBy(gateway string) readiness {
	return notReady("Gateway " + gateway + " reports Accepted=False: No listener allows it")
}

func noReportFrom(gateway string) readiness {
	return notReady("Gateway " + gateway + " has not reported Accepted; " +
		"if that lasts, check that it exists and has a controller")
}

func oldReportFrom(gateway string) readiness {
	return notReady("Gateway " + gateway + " has not seen the last change")
}

type routeCase struct {
	refs         string   // spec.parentRefs
	entries      []string // status.parents
	want         readiness
	wantWithRule readiness // with ReadyWhen("Accepted")
}

// checkRoutes runs each case for several kinds of routes.
func checkRoutes(t *testing.T, cases map[string]routeCase) {
	t.Helper()
	for name, tc := range cases {
		spec := "parentRefs: [" + tc.refs + "]"
		status := "parents: [" + strings.Join(tc.entries, ", ") + "]"
		for _, kind := range []string{"v1 HTTPRoute", "v1 GRPCRoute", "v1alpha2 TCPRoute"} {
			route := objectAtGeneration2(t, "gateway.networking.k8s.io/"+kind, spec, status)
			withRule := keep.With(route, keep.ReadyWhen("Accepted"))

			expect.Equal(t, kind+", "+name, readinessOf(route), tc.want)
			expect.Equal(t, kind+" with ReadyWhen, "+name, readinessOf(withRule), tc.wantWithRule)
		}
	}
}

var (
	publicAccepts = parentEntry(publicRef, forCurrentSpec, routeAccepted, refsResolved)
	publicRejects = parentEntry(publicRef, forCurrentSpec, routeRejected, refsResolved)
)

func TestReadinessOfRoutes(t *testing.T) {
	policyEntry := parentEntry(publicRef, forCurrentSpec, policyApplies)
	isPending := notReady("Gateway infra/public reports Accepted=Unknown: Pending")
	checkRoutes(t, map[string]routeCase{
		"no gateway runs": {refs: publicRef, want: noReportFrom("infra/public"), wantWithRule: noReportFrom("infra/public")},
		"no parentRefs":   {want: hasNoSign, wantWithRule: notReady("the condition Accepted is missing")},
		"accepted": {
			refs: publicRef, entries: []string{publicAccepts},
			want: isReady, wantWithRule: isReady,
		},
		"rejected": {
			refs: publicRef, entries: []string{publicRejects},
			want: rejectedBy("infra/public"), wantWithRule: rejectedBy("infra/public"),
		},
		"pending": {
			refs: publicRef, entries: []string{parentEntry(publicRef, forCurrentSpec, routePending)},
			want: isPending, wantWithRule: isPending,
		},
		"an older spec was accepted": {
			refs: publicRef, entries: []string{parentEntry(publicRef, forOldSpec, routeAccepted)},
			want: oldReportFrom("infra/public"), wantWithRule: oldReportFrom("infra/public"),
		},
		"an older spec was rejected": {
			refs: publicRef, entries: []string{parentEntry(publicRef, forOldSpec, routeRejected)},
			want: oldReportFrom("infra/public"), wantWithRule: oldReportFrom("infra/public"),
		},
		"rejected without a generation": {
			refs: publicRef, entries: []string{parentEntry(publicRef, forUnknownSpec, routeRejected)},
			want: rejectedBy("infra/public"), wantWithRule: rejectedBy("infra/public"),
		},
		"accepted, with a policy's entry": {
			refs: publicRef, entries: []string{policyEntry, publicAccepts},
			want: isReady, wantWithRule: isReady,
		},
		"rejected, with a policy's entry": {
			refs: publicRef, entries: []string{policyEntry, publicRejects},
			want: rejectedBy("infra/public"), wantWithRule: rejectedBy("infra/public"),
		},
		"only the status has the namespace": {
			refs: "{name: mesh}", entries: []string{acceptingEntry("{name: mesh, namespace: shop}")},
			want: isReady, wantWithRule: isReady,
		},
		"a listener rejects": {
			refs: ownHTTPSRef, entries: []string{rejectingEntry(ownHTTPSRef)},
			want: rejectedBy("shop/own"), wantWithRule: rejectedBy("shop/own"),
		},
	})
}

func TestRouteWithTwoParents(t *testing.T) {
	const both = publicRef + ", " + privateRef
	checkRoutes(t, map[string]routeCase{
		"one rejects": {
			refs: both, entries: []string{acceptingEntry(privateRef), publicRejects},
			want: isReady, wantWithRule: rejectedBy("infra/public"),
		},
		"one has not reported": {
			refs: both, entries: []string{acceptingEntry(privateRef)},
			want: isReady, wantWithRule: noReportFrom("infra/public"),
		},
		"one is behind": {
			refs: both, entries: []string{parentEntry(privateRef, forOldSpec, routeAccepted), publicRejects},
			want: oldReportFrom("infra/private"), wantWithRule: oldReportFrom("infra/private"),
		},
		"both reject": {
			refs: both, entries: []string{publicRejects, rejectingEntry(privateRef)},
			want: rejectedBy("infra/private"), wantWithRule: rejectedBy("infra/private"),
		},
		"the order of the entries does not change the message": {
			refs: both, entries: []string{rejectingEntry(privateRef), publicRejects},
			want: rejectedBy("infra/private"), wantWithRule: rejectedBy("infra/private"),
		},
	})
}

// After a route has moved, the entry for its former Gateway, listener or port does not count.
func TestEntriesThatARouteHasLeftBehind(t *testing.T) {
	moves := map[string]struct{ from, to string }{
		"another listener": {from: "{name: own, sectionName: http}", to: ownHTTPSRef},
		"another port":     {from: "{name: own, port: 80}", to: "{name: own, port: 443}"},
		"to one listener":  {from: ownRef, to: ownHTTPSRef},
		"to all listeners": {from: ownHTTPSRef, to: ownRef},
		"another Gateway":  {from: otherRef, to: ownRef},
	}
	for name, move := range moves {
		t.Run(name, func(t *testing.T) {
			for _, leftover := range []string{
				parentEntry(move.from, forOldSpec, routeAccepted),
				parentEntry(move.from, forOldSpec, routeRejected),
				parentEntry(move.from, forUnknownSpec, routeAccepted),
				parentEntry(move.from, forUnknownSpec, routeRejected),
			} {
				checkRoutes(t, map[string]routeCase{
					"accepted beside " + leftover: {
						refs: move.to, entries: []string{leftover, acceptingEntry(move.to)},
						want: isReady, wantWithRule: isReady,
					},
					"rejected beside " + leftover: {
						refs: move.to, entries: []string{leftover, rejectingEntry(move.to)},
						want: rejectedBy("shop/own"), wantWithRule: rejectedBy("shop/own"),
					},
				})
			}
			checkRoutes(t, map[string]routeCase{"no new entry yet": {
				refs: move.to, entries: []string{parentEntry(move.from, forOldSpec, routeAccepted)},
				want: noReportFrom("shop/own"), wantWithRule: noReportFrom("shop/own"),
			}})
		})
	}
}

// An entry that matches no parentRef exactly may be left over, or may be a valid report.
func TestRouteEntriesThatMatchNoParentRef(t *testing.T) {
	checkRoutes(t, map[string]routeCase{
		"a former parent has accepted": {
			refs: publicRef, entries: []string{parentEntry(privateRef, forOldSpec, routeAccepted), publicRejects},
			want: rejectedBy("infra/public"), wantWithRule: rejectedBy("infra/public"),
		},
		"a former parent has rejected": {
			refs: publicRef, entries: []string{parentEntry(privateRef, forOldSpec, routeRejected), publicAccepts},
			want: isReady, wantWithRule: isReady,
		},
		"a former parent has rejected, without a generation": {
			refs: ownRef, entries: []string{parentEntry(otherRef, forUnknownSpec, routeRejected)},
			want: noReportFrom("shop/own"), wantWithRule: noReportFrom("shop/own"),
		},
		"the entry for the listener overrules that for its Gateway": {
			refs: ownHTTPSRef, entries: []string{acceptingEntry(ownRef), rejectingEntry(ownHTTPSRef)},
			want: rejectedBy("shop/own"), wantWithRule: rejectedBy("shop/own"),
		},
		"accepted by a controller that omits the listener": {
			refs: ownHTTPSRef, entries: []string{acceptingEntry(ownRef)},
			want: isReady, wantWithRule: isReady,
		},
		"rejected by a controller that omits the listener and the generation": {
			refs: ownHTTPSRef, entries: []string{parentEntry(ownRef, forUnknownSpec, routeRejected)},
			want: rejectedBy("shop/own"), wantWithRule: rejectedBy("shop/own"),
		},
		"a default Gateway accepts": {
			refs: ownRef, entries: []string{acceptingEntry(otherRef), rejectingEntry(ownRef)},
			want: isReady, wantWithRule: rejectedBy("shop/own"),
		},
	})
}

func TestRouteNeedsItsBackendsOnlyWithTheRule(t *testing.T) {
	entry := parentEntry(publicRef, forCurrentSpec, routeAccepted, refsMissing)
	route := objectAtGeneration2(t, httpRouteKind, "parentRefs: ["+publicRef+"]", "parents: ["+entry+"]")
	withRules := keep.With(route, keep.ReadyWhen("Accepted"), keep.ReadyWhen("ResolvedRefs"))

	keeptest.Must(t, keep.Ready(route))
	keeptest.WantError(t, keep.Ready(withRules), "Gateway infra/public reports ResolvedRefs=False: Service web not found")
}

func TestOnlyARouteWithoutConditionsIsJudgedByItsParents(t *testing.T) {
	rejectedStatus := "parents: [" + rejectingEntry(publicRef) + "]"

	// A typed route has no kind, so it is recognised by the name of its Go type.
	type HTTPRoute struct {
		siteWithStatus[jsontree.Object]
	}
	typed := &HTTPRoute{}
	typed.ResourceVersion = "1"
	typed.Status = customResourceWithStatus(t, rejectedStatus).Object["status"].(jsontree.Object)
	keeptest.WantError(t, keep.Ready(typed), "No listener allows it")

	withOwnConditions := objectAtGeneration2(t, "example.com/v1 AppRoute", "parentRefs: [{name: public}]",
		rejectedStatus+", "+conditionsYAML("Ready=True"))
	keeptest.Must(t, keep.Ready(withOwnConditions))
	keeptest.Must(t, keep.Ready(keep.With(withOwnConditions, keep.ReadyWhen("Ready"))))

	notARoute := objectAtGeneration2(t, "example.com/v1 Family", "", rejectedStatus)
	expect.Equal(t, "not a route", readinessOf(notARoute), hasNoSign)
}

// When a Gateway moves to another implementation, nobody updates or removes the old one's entry.
func TestEntryOfAFormerImplementation(t *testing.T) {
	for _, former := range []string{parentEntry(publicRef, forOldSpec, routeAccepted), parentEntry(publicRef, forOldSpec, routeRejected)} {
		checkRoutes(t, map[string]routeCase{
			"accepted beside " + former: {
				refs: publicRef, entries: []string{former, publicAccepts},
				want: isReady, wantWithRule: isReady,
			},
			"rejected beside " + former: {
				refs: publicRef, entries: []string{former, publicRejects},
				want: rejectedBy("infra/public"), wantWithRule: rejectedBy("infra/public"),
			},
			"only another parent is current beside " + former: {
				refs: publicRef + ", " + privateRef, entries: []string{former, acceptingEntry(privateRef)},
				want: isReady, wantWithRule: oldReportFrom("infra/public"),
			},
		})
	}
}

// Only a rejection by all parents holds back a stage. With NoStatus, nothing else matters at all.
func TestRouteWithoutAnAnswerHoldsBackNoStage(t *testing.T) {
	for _, entry := range []string{
		"", parentEntry(publicRef, forCurrentSpec, routePending), parentEntry(publicRef, forOldSpec, routeAccepted), publicRejects,
	} {
		route := objectAtGeneration2(t, httpRouteKind, "parentRefs: ["+publicRef+"]", "parents: ["+entry+"]")

		expect.Equal(t, entry+" is ready", keep.Ready(route) == nil, false)
		expect.Equal(t, entry+" holds back a stage", holdsBackAStage(route), entry == publicRejects)
		expect.Equal(t, entry+" is ready with NoStatus", keep.Ready(keep.With(route, keep.NoStatus)) == nil, entry != publicRejects)
	}
}
