// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/transport"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// usersOfAllParts starts c, sends requests through its client, cache, recorder and HTTP client, and
// returns the users that they have impersonated.
func usersOfAllParts(t *testing.T, server *servertest.Server, c cluster.Cluster) []string {
	t.Helper()
	startErr := make(chan error)
	go func() { startErr <- c.Start(t.Context()) }()
	t.Cleanup(func() { noError(t, <-startErr) })
	synctest.Wait()

	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}}
	noError(t, c.GetClient().Create(t.Context(), pod))
	noError(t, c.GetCache().List(t.Context(), &corev1.PodList{}))
	c.GetEventRecorder("test").Eventf(pod, nil, corev1.EventTypeNormal, "Created", "Create", "done")
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.GetConfig().Host+"/api", http.NoBody)
	noError(t, err)
	response, err := c.GetHTTPClient().Do(request)
	noError(t, err)
	noError(t, response.Body.Close())
	time.Sleep(time.Second)

	users, hasEvent := map[string]bool{}, false
	for _, r := range server.Requests() {
		users[r.Header.Get(transport.ImpersonateUserHeader)] = true
		hasEvent = hasEvent || r.Resource == "events"
	}
	expect.Equal(t, "an event was sent", hasEvent, true)
	return slices.Sorted(maps.Keys(users))
}

// No part of a tenant's cluster may have the permissions of the operator's HTTP client. Programs
// make client-go's clients from GetHTTPClient.
func TestClusterImpersonatesWithAnHTTPClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		config := server.Config()
		config.Impersonate.UserName = "tenant"

		c, err := cluster.New(config, func(o *cluster.Options) { o.HTTPClient = server.HTTPClient() })

		noError(t, err)
		expect.Equal(t, "users", usersOfAllParts(t, server, c), []string{"tenant"})
	})
}

// A program whose own config impersonates can still act as a tenant by wrapping the transport.
func TestWrapperOfAnImpersonatingTransportChoosesTheUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		config := server.Config()
		config.Impersonate.UserName = "operator"
		c, err := cluster.New(config)
		noError(t, err)

		httpClient, tenant := c.GetHTTPClient(), transport.ImpersonationConfig{UserName: "tenant"}
		httpClient.Transport = transport.NewImpersonatingRoundTripper(tenant, httpClient.Transport)

		expect.Equal(t, "users", usersOfAllParts(t, server, c), []string{"tenant"})
	})
}
