// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/healthz"
	"github.com/wherry-dev/wherry/manager/metrics/filters"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// createServiceAccountToken creates a service account and returns a token for it. Without
// audiences, the token is for the API server.
func createServiceAccountToken(t *testing.T, name string, audiences ...string) string {
	t.Helper()
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
	must(t, live.Create(t.Context(), account))
	request := &authenticationv1.TokenRequest{}
	request.Spec.Audiences = audiences
	must(t, live.SubResource("token").Create(t.Context(), account, request))
	return request.Status.Token
}

// allowMetrics lets a service account get the path /metrics.
func allowMetrics(t *testing.T, account string) {
	role := uniqueName("metrics-reader")
	must(t, live.Create(t.Context(), &rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{Name: role},
		Rules:      []rbacv1.PolicyRule{{NonResourceURLs: []string{"/metrics"}, Verbs: []string{"get"}}},
	}))
	must(t, live.Create(t.Context(), &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: role},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: "default", Name: account}},
	}))
}

// httpGet sends a GET with a bearer token, unless that is empty. Without a response, code is 0.
func httpGet(t *testing.T, c *http.Client, url, token string) (code int, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	must(t, err)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}

	resp, err := c.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	content, err := io.ReadAll(resp.Body)
	must(t, err, resp.Body.Close())
	return resp.StatusCode, string(content)
}

// With the authentication filter, the metrics server only answers those whom RBAC allows the path.
func TestMetricsWithAndWithoutPermission(t *testing.T) {
	account := uniqueName("reader")
	readerToken := createServiceAccountToken(t, account)
	otherToken := createServiceAccountToken(t, uniqueName("other"))
	unsignedToken := readerToken[:strings.LastIndex(readerToken, ".")]
	allowMetrics(t, account)

	address := freeAddress(t)
	m := startReplica(t, config, manager.Options{Metrics: metricsserver.Options{
		BindAddress:    address,
		SecureServing:  true,
		FilterProvider: filters.WithAuthenticationAndAuthorization,
		ExtraHandlers:  map[string]http.Handler{"/extra": http.NotFoundHandler()},
	}})
	acceptSelfSigned := &tls.Config{InsecureSkipVerify: true}
	scraper := &http.Client{Transport: &http.Transport{TLSClientConfig: acceptSelfSigned}}
	defer scraper.CloseIdleConnections()
	baseURL := "https://" + address
	eventually(t, timeout, "the metrics server answers", func() bool {
		code, _ := httpGet(t, scraper, baseURL+"/metrics", "")
		return code != 0
	})

	tests := []struct {
		name, path, token string
		wantCode          int
	}{
		{name: "with permission", path: "/metrics", token: readerToken, wantCode: 200},
		{name: "with permission for another path", path: "/extra", token: readerToken, wantCode: 403},
		{name: "without permission", path: "/metrics", token: otherToken, wantCode: 403},
		{name: "admin", path: "/metrics", token: config.BearerToken, wantCode: 200},
		{name: "no token", path: "/metrics", token: "", wantCode: 401},
		{name: "bad token", path: "/metrics", token: "nonsense", wantCode: 401},
		{name: "token without its signature", path: "/metrics", token: unsignedToken, wantCode: 401},
	}
	for _, test := range tests {
		if test.name == "admin" && test.token == "" {
			continue // this server's administrator has a certificate instead
		}
		if code, body := httpGet(t, scraper, baseURL+test.path, test.token); code != test.wantCode {
			t.Errorf("%s: got %d %.80s, want %d", test.name, code, body, test.wantCode)
		}
	}

	_, body := httpGet(t, scraper, baseURL+"/metrics", readerToken)
	expect.Contains(t, "client metrics", body, `rest_client_requests_total{code="201"`)
	expect.Contains(t, "Go metrics", body, "go_goroutines")
	expect.Contains(t, "process metrics", body, "process_start_time_seconds")
	must(t, m.stop())
}

// A manager reserves the address of its probes in New, serves them while it runs, and frees the
// address when it stops.
func TestProbesOverTCP(t *testing.T) {
	address := freeAddress(t)
	options := manager.Options{
		Metrics:                metricsserver.Options{BindAddress: "0"},
		HealthProbeBindAddress: address,
	}
	m, err := manager.New(config, options)
	must(t, err)
	must(t, m.AddReadyzCheck("configmaps", manager.CacheSyncedCheck(m, &corev1.ConfigMap{})))
	must(t, m.AddHealthzCheck("ping", healthz.Ping))

	_, err = manager.New(config, options)
	expect.Contains(t, "error of a second manager at the same address", fmt.Sprint(err), address)

	running := runInBackground(t, m)
	statusOf := func(path string) int {
		code, _ := httpGet(t, http.DefaultClient, "http://"+address+path, "")
		return code
	}
	eventually(t, timeout, "ready", func() bool { return statusOf("/readyz") == http.StatusOK })
	expect.Equal(t, "status of /healthz/ping", statusOf("/healthz/ping"), http.StatusOK)

	http.DefaultClient.CloseIdleConnections()
	must(t, running.stop())
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatalf("the address is not free after the stop: %v", err)
	}
	_ = listener.Close()
}
