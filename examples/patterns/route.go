// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"context"
	"sort"
	"strings"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// +kubebuilder:rbac:groups=patterns.example.com,resources=routes,verbs=get;list;watch
// +kubebuilder:rbac:groups=patterns.example.com,resources=routes/status,verbs=patch

// RouteReconciler resolves conflicts between Routes that ask for the same host. It grants the host
// to one of them, which is then said to hold it, and reports the outcome in each Route's status. It
// writes to the cluster, so unlike Gateway it runs only on the leader.
type RouteReconciler struct {
	client.Client
}

// SetupWithManager adds the controller and indexes the Routes by host.
//
// TrackReads reconciles a Route again when another Route that it has read changes. If each
// reconcile listed all Routes, every change would therefore reconcile them all. With the index, it
// reads only the Routes for the same host. In addition, the event filter keeps one Route's status
// update from triggering reconciles of the others.
func (r *RouteReconciler) SetupWithManager(ctx context.Context, mgr ctrl.Manager) error {
	host := func(route client.Object) []string { return []string{hostOf(route.(*api.Route))} }
	if err := mgr.GetFieldIndexer().IndexField(ctx, &api.Route{}, "host", host); err != nil {
		return err
	}

	// Use a single worker, or two Routes could both see that a host is free and both claim it.
	return ctrl.NewControllerManagedBy(mgr).
		For(&api.Route{}, builder.IgnoreOwnStatus).
		TrackReads().
		WithTrackedEventFilter(&api.Route{}, predicate.GenerationChangedPredicate{}).
		WithOptions(controller.Options{MaxConcurrentReconciles: 1}).
		Complete(r)
}

// Reconcile reads a Route, calls sync, and writes the result into the Route's status.
func (r *RouteReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var route api.Route
	if err := r.Get(ctx, req.NamespacedName, &route); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	return keep.Status(ctx, r.Client, &route, r.sync)
}

// sync gives the Route its host, unless another Route for that host takes precedence.
func (r *RouteReconciler) sync(ctx context.Context, route *api.Route) (ctrl.Result, error) {
	var rivals api.RouteList
	if err := r.List(ctx, &rivals, client.MatchingFields{"host": hostOf(route)}); err != nil {
		return ctrl.Result{}, err
	}

	sortByPrecedence(rivals.Items)
	if len(rivals.Items) > 0 && rivals.Items[0].UID != route.UID {
		route.Status.Host = ""
		taken := keep.Stalled("HostTaken", "another Route has the host %s", route.Spec.Host)

		// No retry is needed, because a change to the other Route triggers a reconcile.
		return ctrl.Result{}, reconcile.TerminalError(taken)
	}

	route.Status.Host = hostOf(route)
	return ctrl.Result{}, nil
}

// hostOf returns a Route's host in lowercase and without a trailing dot, so that a Route can't take
// another's host by asking for "Example.com." instead of "example.com".
func hostOf(route *api.Route) string {
	return strings.ToLower(strings.TrimSuffix(route.Spec.Host, "."))
}

// holdsHost reports whether the Route has been given the host that it asks for.
func holdsHost(route *api.Route) bool { return route.Status.Host == hostOf(route) }

// sortByPrecedence sorts routes so that, for each host, the Route that should win it comes first. A
// Route that already holds its host beats one that doesn't, and otherwise the older Route wins.
// Routes that were created in the same second keep their order in the list, so all replicas agree.
func sortByPrecedence(routes []api.Route) {
	sort.SliceStable(routes, func(i, j int) bool {
		a, b := &routes[i], &routes[j]
		if holdsHost(a) != holdsHost(b) {
			return holdsHost(a)
		}
		return a.CreationTimestamp.Before(&b.CreationTimestamp)
	})
}
