// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The gateway example has two controllers. Gateway runs in every replica, and publishes one routing
// table for all Routes. RouteReconciler runs only in the leader, and writes each Route's status.

const (
	shopHost    = "shop.example.com"
	certificate = "the certificate" // in the Secret from tlsSecret
)

// gatewayProcess is one replica with both controllers.
type gatewayProcess struct {
	cache client.Reader
	table atomic.Pointer[map[string]patterns.Backend] // the last published table, by host

	tablesPublished atomic.Int64
	routeReconciles atomic.Int64
	secretRequests  atomic.Int64
}

// startGateway runs a replica until the test ends.
func startGateway(t *testing.T, options ctrl.Options) *gatewayProcess {
	r := &gatewayProcess{}
	patterns.CacheTLSSecrets(&options)
	observe := countRequests(&r.secretRequests, http.MethodGet, "secrets")
	startManager(t.Context(), t, options, observe, func(mgr ctrl.Manager) error {
		r.cache = mgr.GetCache()
		gateway := &patterns.Gateway{Client: mgr.GetClient(), Publish: r.publish}
		counter := reconcileCounter[*api.Route]{Client: mgr.GetClient(), count: &r.routeReconciles}
		routes := &patterns.RouteReconciler{Client: counter}
		return errors.Join(gateway.SetupWithManager(mgr), routes.SetupWithManager(t.Context(), mgr))
	})
	return r
}

func (r *gatewayProcess) publish(_ context.Context, table map[string]patterns.Backend) error {
	r.tablesPublished.Add(1)
	r.table.Store(&table)
	return nil
}

// wantTable describes a routing table by its size and one of its entries.
type wantTable struct {
	size int

	host        string
	certificate string
	addresses   []string
}

// awaitTable waits until the replica has published such a table.
func (r *gatewayProcess) awaitTable(t *testing.T, want wantTable) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("the table is %+v", want), func() error {
		table := r.table.Load()
		if table == nil {
			return errors.New("no table was published")
		}
		backend := (*table)[want.host]
		return errors.Join(
			checkEqual(len(*table), want.size),
			checkEqual(string(backend.Certificate), want.certificate),
			checkStrings(backend.Addresses, want.addresses),
		)
	})
}

// newRoute returns a Route from a host to the Service "web", which refers to tlsSecret.
func newRoute(namespace, name, host string) *api.Route {
	return &api.Route{
		ObjectMeta: objectMeta(namespace, name),
		Spec:       api.RouteSpec{Host: host, Service: "web", Secret: "tls"},
	}
}

func tlsSecret(namespace string) *corev1.Secret {
	data := map[string]string{corev1.TLSCertKey: certificate, corev1.TLSPrivateKeyKey: "key"}
	return &corev1.Secret{ObjectMeta: objectMeta(namespace, "tls"), Type: corev1.SecretTypeTLS, StringData: data}
}

// A replica that is not the leader publishes a table, even an empty one, and keeps it up to date.
func TestStandbyGatewayStartsWithoutRoutes(t *testing.T) {
	t.Parallel()
	namespace := createNamespace(t)
	create(t, &coordinationv1.Lease{ObjectMeta: objectMeta(namespace, "gateway"), Spec: coordinationv1.LeaseSpec{
		HolderIdentity:       new("another replica"),
		LeaseDurationSeconds: new(int32(3600)),
		RenewTime:            new(metav1.NowMicro()),
	}})
	options := optionsFor(namespace)
	options.LeaderElection = true
	options.LeaderElectionNamespace = namespace
	options.LeaderElectionID = "gateway"

	standby := startGateway(t, options)
	standby.awaitTable(t, wantTable{size: 0})

	route := newRoute(namespace, "shop", shopHost)
	create(t, route)
	standby.awaitTable(t, wantTable{size: 1, host: shopHost, certificate: ""})

	// Of these two Secrets, only the one of type TLS is cached.
	create(t, &corev1.Secret{ObjectMeta: objectMeta(namespace, "password")}, tlsSecret(namespace))
	standby.awaitTable(t, wantTable{size: 1, host: shopHost, certificate: certificate})
	var cached corev1.SecretList
	harness.Must(t, standby.cache.List(t.Context(), &cached))
	expect.Equal(t, "cached Secrets", len(cached.Items), 1)

	harness.Must(t, live.Delete(t.Context(), route))
	standby.awaitTable(t, wantTable{size: 0})
	expect.Equal(t, "reconciles of Routes in the standby", standby.routeReconciles.Load(), 0)
}

// The work for one change does not grow with the number of Routes, and needs no request for a
// Secret.
func TestOneChangeCostsOneReconcile(t *testing.T) {
	t.Parallel()
	const hosts, changes = 30, 10
	namespace := createNamespace(t)
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta:  objectMeta(namespace, "web"),
		AddressType: discoveryv1.AddressTypeIPv4,
	}
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: "web"}
	create(t, tlsSecret(namespace), slice)
	var routes []*api.Route
	for i := range hosts {
		routes = append(routes, newRoute(namespace, fmt.Sprint("route-", i), fmt.Sprintf("host-%d.example.com", i)))
		create(t, routes[i])
	}

	gateway := startGateway(t, optionsFor(namespace))
	for _, route := range routes {
		awaitReadyReason(t, route, &route.Status.Conditions, "Reconciled")
	}
	route := routes[0]
	want := wantTable{size: hosts, host: route.Spec.Host, certificate: certificate}
	gateway.awaitTable(t, want)

	// Count from here, while first a Route and then an endpoint changes.
	gateway.tablesPublished.Store(0)
	gateway.routeReconciles.Store(0)
	gateway.secretRequests.Store(0)
	for i := range changes {
		want.host = fmt.Sprintf("new-%d.example.com", i)
		mergePatch(t, route, fmt.Sprintf(`{"spec":{"host":%q}}`, want.host))
		awaitReadyReason(t, route, &route.Status.Conditions, "Reconciled")
		gateway.awaitTable(t, want)
	}
	for i := range changes {
		address := fmt.Sprint("192.0.2.", i+1)
		mergePatch(t, slice, fmt.Sprintf(`{"endpoints":[{"addresses":[%q]}]}`, address))
		want.addresses = []string{address}
		gateway.awaitTable(t, want)
	}

	// Allow one more, because a reconcile may have been queued when the count began.
	const maxTables, maxRouteReconciles = 2*changes + 1, changes + 1
	if got := gateway.tablesPublished.Load(); got > maxTables {
		t.Errorf("got %d tables, want at most %d", got, maxTables)
	}
	if got := gateway.routeReconciles.Load(); got > maxRouteReconciles {
		t.Errorf("got %d reconciles of Routes, want at most %d", got, maxRouteReconciles)
	}
	expect.Equal(t, "requests for Secrets", gateway.secretRequests.Load(), 0)
}

// Of two new Routes for one host, the older gets it. The younger takes over when the host is free.
func TestOldestRouteHasTheHost(t *testing.T) {
	t.Parallel()
	namespace := createNamespace(t)
	older, younger := newRoute(namespace, "a", shopHost), newRoute(namespace, "b", shopHost)
	older.Spec.Secret = "missing" // so the certificate shows which Route is in the table
	create(t, tlsSecret(namespace), older, younger)

	gateway := startGateway(t, optionsFor(namespace))
	awaitReadyReason(t, younger, &younger.Status.Conditions, "HostTaken")
	gateway.awaitTable(t, wantTable{size: 1, host: shopHost, certificate: ""})

	mergePatch(t, older, `{"spec":{"host":"blog.example.com"}}`)
	awaitReadyReason(t, younger, &younger.Status.Conditions, "Reconciled")
	gateway.awaitTable(t, wantTable{size: 2, host: shopHost, certificate: certificate})
}
