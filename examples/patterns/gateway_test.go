// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// route returns a Route that asks for a host. Its Service and its Secret are named after it.
func route(name, host string) *api.Route {
	return &api.Route{
		ObjectMeta: named(name),
		Spec:       api.RouteSpec{Host: host, Service: name, Secret: name + "-tls"},
	}
}

// endpoint returns an endpoint with the condition Ready. nil means unknown, which counts as ready.
func endpoint(ready *bool, addresses ...string) discoveryv1.Endpoint {
	return discoveryv1.Endpoint{
		Addresses:  addresses,
		Conditions: discoveryv1.EndpointConditions{Ready: ready},
	}
}

// endpointSlice returns an EndpointSlice that belongs to a Service.
func endpointSlice(name, service string, endpoints ...discoveryv1.Endpoint) client.Object {
	slice := &discoveryv1.EndpointSlice{ObjectMeta: named(name), Endpoints: endpoints}
	return labelled(slice, discoveryv1.LabelServiceName, service)
}

// isTerminal reports whether the controller would not retry after err.
func isTerminal(err error) bool { return errors.Is(err, reconcile.TerminalError(nil)) }

func TestOldestRouteGetsItsHostAndAllReadyEndpoints(t *testing.T) {
	// The Routes "web" and "www" both ask for the host "shop". The Route "x" has no Secret.
	older := route("www", "shop")
	older.CreationTimestamp = metav1.Unix(1, 0)
	w := newWorld(t,
		route("web", "shop"),
		older,
		route("x", "blog"),
		&corev1.Secret{
			ObjectMeta: named("www-tls"),
			Data:       map[string][]byte{"tls.crt": []byte("crt"), "tls.key": []byte("key")},
		},
		endpointSlice("1", "www", endpoint(new(false), "down"), endpoint(new(true), "a", "b")),
		endpointSlice("2", "www", endpoint(nil, "c")),
		endpointSlice("3", "x", endpoint(nil, "d")),
		elsewhere(endpointSlice("4", "www", endpoint(nil, "far"))),
	)

	publish := func(_ context.Context, table map[string]Backend) error {
		wantEqual(t, "the table", table, map[string]Backend{
			"shop": {
				Certificate: []byte("crt"),
				Key:         []byte("key"),
				Addresses:   []string{"a", "b", "c"},
			},
			"blog": {Addresses: []string{"d"}},
		})
		return errInjected
	}
	_, err := (&Gateway{w, publish}).Reconcile(t.Context(), request)
	wantEqual(t, "the error of Publish is returned", errors.Is(err, errInjected), true)

	// request names the Route "web".
	_, err = (&RouteReconciler{w}).Reconcile(t.Context(), request)
	wantEqual(t, "the younger Route has a terminal error", isTerminal(err), true)

	// If a Route is deleted during its reconcile, the list for its host can be empty.
	_, err = (&RouteReconciler{w}).sync(t.Context(), route("deleted", "wiki"))
	must(t, err)
}

// DNS ignores case and a final dot, so these spellings must not get around the holder of "shop".
func TestAnotherSpellingDoesNotTakeAHost(t *testing.T) {
	for _, spelling := range []string{"Shop", "shop."} {
		t.Run(spelling, func(t *testing.T) {
			holder := route("www", "shop")
			holder.Status.Host = "shop"
			w := newWorld(t, holder, route("web", spelling))
			var table map[string]Backend
			publish := func(_ context.Context, published map[string]Backend) error {
				table = published
				return nil
			}

			_, err := (&Gateway{w, publish}).Reconcile(t.Context(), request)
			must(t, err)
			_, err = (&RouteReconciler{w}).Reconcile(t.Context(), request)

			wantEqual(t, "the table", table, map[string]Backend{"shop": {}})
			wantEqual(t, "the second Route has a terminal error", isTerminal(err), true)
		})
	}
}
