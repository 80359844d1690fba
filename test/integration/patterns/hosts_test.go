// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// In these tests, two Routes compete for the host shop.example.com. Only the younger one has a TLS
// Secret, so the certificate in the gateway's routing table shows which of them has the host.

// A Route keeps its host even if an older Route is edited to ask for it.
func TestEditedRouteDoesNotTakeAHost(t *testing.T) {
	t.Parallel()
	// Of two Routes of the same second, the one in the first namespace counts as the older.
	a, b := createNamespace(t), createNamespace(t)
	older := newRoute(min(a, b), "blog", "blog.example.com")
	holder := newRoute(max(a, b), "shop", shopHost)
	create(t, tlsSecret(holder.Namespace), older, holder)

	options := optionsFor(a)
	options.Cache.DefaultNamespaces[b] = cache.Config{}
	gateway := startGateway(t, options)
	awaitReadyReason(t, holder, &holder.Status.Conditions, "Reconciled")
	gateway.awaitTable(t, wantTable{size: 2, host: shopHost, certificate: certificate})

	mergePatch(t, older, `{"spec":{"host":"shop.example.com"}}`)
	awaitReadyReason(t, older, &older.Status.Conditions, "HostTaken")
	gateway.awaitTable(t, wantTable{size: 1, host: shopHost, certificate: certificate})

	// The holder does not lose the host by an edit of its own, only by its deletion.
	mergePatch(t, holder, `{"spec":{"service":"other"}}`)
	awaitReadyReason(t, holder, &holder.Status.Conditions, "Reconciled")

	harness.Must(t, live.Delete(t.Context(), holder))
	awaitReadyReason(t, older, &older.Status.Conditions, "Reconciled")
	gateway.awaitTable(t, wantTable{size: 1, host: shopHost, certificate: ""})
}

// afterList calls a function after each List.
type afterList struct {
	client.Client
	call func(client.ObjectList)
}

func (c afterList) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	defer c.call(list)
	return c.Client.List(ctx, list, opts...)
}

// The older Route asks for the host after the younger has found it free, but before the younger has
// recorded that in its status. In the end, the table and both statuses must name the same winner.
func TestTableAgreesWithTheStatusAfterARaceForAHost(t *testing.T) {
	t.Parallel()
	namespace := createNamespace(t)
	older := newRoute(namespace, "a", "blog.example.com")
	younger := newRoute(namespace, "b", shopHost)
	older.Spec.Secret = "missing"
	create(t, tlsSecret(namespace), older)

	// Pause the reconcile that lists the Routes for the host, and finds only the younger one.
	var isPaused atomic.Bool
	paused, resume := context.WithCancel(t.Context())
	defer resume()
	pause := func(list client.ObjectList) {
		if routes := list.(*api.RouteList).Items; len(routes) == 1 && routes[0].Name == "b" {
			isPaused.Store(true)
			<-paused.Done()
		}
	}
	process, options := &gatewayProcess{}, optionsFor(namespace)
	options.Controller.MaxConcurrentReconciles = 8
	startManager(t.Context(), t, options, nil, func(mgr ctrl.Manager) error {
		gateway := &patterns.Gateway{Client: mgr.GetClient(), Publish: process.publish}
		routes := &patterns.RouteReconciler{Client: afterList{Client: mgr.GetClient(), call: pause}}
		return errors.Join(gateway.SetupWithManager(mgr), routes.SetupWithManager(t.Context(), mgr))
	})

	create(t, younger)
	harness.Within(t, harness.Timeout, "the younger Route finds its host free", isPaused.Load)
	process.awaitTable(t, wantTable{size: 2, host: shopHost, certificate: certificate})

	// No status claims the host yet, so the table gives it to the older Route for now.
	mergePatch(t, older, `{"spec":{"host":"shop.example.com"}}`)
	process.awaitTable(t, wantTable{size: 1, host: shopHost, certificate: ""})

	resume()
	awaitReadyReason(t, older, &older.Status.Conditions, "HostTaken")
	awaitReadyReason(t, younger, &younger.Status.Conditions, "Reconciled")
	process.awaitTable(t, wantTable{size: 1, host: shopHost, certificate: certificate})
}
