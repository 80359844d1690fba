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
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// replica is a process with both controllers of the gateway.
type replica struct {
	cache                             client.Reader
	table                             atomic.Pointer[map[string]patterns.Backend]
	tables, routeRuns, readsOfSecrets atomic.Int64
}

func startReplica(t *testing.T, options ctrl.Options) *replica {
	r := &replica{}
	patterns.CacheTLSSecrets(&options)
	run(t.Context(), t, options, counting(&r.readsOfSecrets, http.MethodGet, "secrets"), func(mgr ctrl.Manager) error {
		r.cache = mgr.GetCache()
		gateway := &patterns.Gateway{Client: mgr.GetClient(), Publish: r.publish}
		routes := &patterns.RouteReconciler{Client: reconciles[*api.Route]{mgr.GetClient(), &r.routeRuns}}
		return errors.Join(gateway.SetupWithManager(mgr), routes.SetupWithManager(t.Context(), mgr))
	})
	return r
}

func (r *replica) publish(_ context.Context, table map[string]patterns.Backend) error {
	r.tables.Add(1)
	r.table.Store(&table)
	return nil
}

// await waits for a table with so many hosts, in which one host has a certificate and addresses.
func (r *replica) await(t *testing.T, hosts int, host, certificate string, addresses ...string) {
	t.Helper()
	harness.Eventually(t, "the table", func() error {
		table := r.table.Load()
		if table == nil {
			return errors.New("there is none")
		}
		backend := (*table)[host]
		return errors.Join(want(len(*table), hosts), want(string(backend.Certificate), certificate), want(backend.Addresses, addresses))
	})
}

func newRoute(namespace, name, host string) *api.Route {
	return &api.Route{ObjectMeta: named(namespace, name), Spec: api.RouteSpec{Host: host, Service: "web", Secret: "tls"}}
}

func tlsSecret(namespace string) *corev1.Secret {
	data := map[string]string{corev1.TLSCertKey: "first", corev1.TLSPrivateKeyKey: "key"}
	return &corev1.Secret{ObjectMeta: named(namespace, "tls"), Type: corev1.SecretTypeTLS, StringData: data}
}

func TestStandbyGatewayStartsWithoutRoutes(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	create(t, &coordinationv1.Lease{ObjectMeta: named(namespace, "gateway"), Spec: coordinationv1.LeaseSpec{
		HolderIdentity: new("another replica"), LeaseDurationSeconds: new(int32(3600)), RenewTime: new(metav1.NowMicro()),
	}})
	options := optionsFor(namespace)
	options.LeaderElection, options.LeaderElectionNamespace, options.LeaderElectionID = true, namespace, "gateway"
	standby := startReplica(t, options)
	standby.await(t, 0, "", "")

	route, secret := newRoute(namespace, "shop", "shop.example.com"), tlsSecret(namespace)
	create(t, route)
	standby.await(t, 1, route.Spec.Host, "")
	create(t, &corev1.Secret{ObjectMeta: named(namespace, "password")}, secret)
	standby.await(t, 1, route.Spec.Host, "first")
	var cached corev1.SecretList
	harness.Must(t, standby.cache.List(t.Context(), &cached))
	harness.Must(t, live.Delete(t.Context(), route))
	standby.await(t, 0, "", "")
	harness.Must(t, want(len(cached.Items), 1), want(standby.routeRuns.Load(), 0))
}

func TestOneChangeCostsOneReconcile(t *testing.T) {
	t.Parallel()
	const hosts, changes = 30, 10
	namespace := newNamespace(t)
	slice := &discoveryv1.EndpointSlice{ObjectMeta: named(namespace, "web"), AddressType: discoveryv1.AddressTypeIPv4}
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: "web"}
	create(t, tlsSecret(namespace), slice)
	var routes []*api.Route
	for i := range hosts {
		routes = append(routes, newRoute(namespace, fmt.Sprint("route-", i), fmt.Sprintf("host-%d.example.com", i)))
		create(t, routes[i])
	}
	r := startReplica(t, optionsFor(namespace))
	for _, route := range routes {
		awaitReason(t, route, &route.Status.Conditions, "Reconciled")
	}
	route := routes[0]
	r.await(t, hosts, route.Spec.Host, "first")

	tables, routeRuns, reads := r.tables.Load(), r.routeRuns.Load(), r.readsOfSecrets.Load()
	for i := range changes {
		merge(t, route, fmt.Sprintf(`{"spec":{"host":"new-%d.example.com"}}`, i))
		awaitReason(t, route, &route.Status.Conditions, "Reconciled")
		r.await(t, hosts, route.Spec.Host, "first")
	}
	for i := range changes {
		address := fmt.Sprint("192.0.2.", i+1)
		merge(t, slice, fmt.Sprintf(`{"endpoints":[{"addresses":[%q]}]}`, address))
		r.await(t, hosts, route.Spec.Host, "first", address)
	}
	// A reconcile from the start may have been in the queue when the count began.
	tables, routeRuns = r.tables.Load()-tables, r.routeRuns.Load()-routeRuns
	if tables > 2*changes+1 || routeRuns > changes+1 {
		t.Errorf("%d changes of a Route and as many of an endpoint cost %d tables and %d reconciles of Routes", changes, tables, routeRuns)
	}
	harness.Must(t, want(r.readsOfSecrets.Load(), reads))
}

func TestOldestRouteHasTheHost(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	older, younger := newRoute(namespace, "a", "shop.example.com"), newRoute(namespace, "b", "shop.example.com")
	older.Spec.Secret = "missing"
	create(t, tlsSecret(namespace), older, younger)
	r := startReplica(t, optionsFor(namespace))
	awaitReason(t, younger, &younger.Status.Conditions, "HostTaken")
	r.await(t, 1, "shop.example.com", "")
	merge(t, older, `{"spec":{"host":"blog.example.com"}}`)
	awaitReason(t, younger, &younger.Status.Conditions, "Reconciled")
	r.await(t, 2, "shop.example.com", "first")
}
