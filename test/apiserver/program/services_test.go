// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/apiserver/server"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

func createService(t *testing.T, s *server.Server, name string) (*core.Service, error) {
	service := &core.Service{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       core.ServiceSpec{Ports: []core.ServicePort{{Port: 80}}},
	}
	return clientFor(t, s.Config()).CoreV1().Services("default").Create(t.Context(), service, metav1.CreateOptions{})
}

// A plain server has a /24 for Services, as controller-runtime's envtest does. In cluster mode, the
// same data directory has room for more, and existing Services keep their addresses.
func TestClusterHasRoomForServices(t *testing.T) {
	dir := t.TempDir()
	withDataDir := func(o *server.Options) { o.DataDir, o.Storage = dir, file.Relaxed }
	s := serve(t, withDataDir)
	wantIPs := map[string]string{"kubernetes": "10.0.0.1"} // by the name of the Service
	createServices := func(count int) {
		for range count {
			service, err := createService(t, s, fmt.Sprint("s", len(wantIPs)))
			must(t, err)
			wantIPs[service.Name] = service.Spec.ClusterIP
		}
	}

	// A /24 has 254 usable addresses, and the Service "kubernetes" has one of them.
	createServices(253)
	_, err := createService(t, s, "one-too-many")
	if !strings.Contains(fmt.Sprint(err), "range is full") {
		t.Fatalf("creating one more Service: got %v, want the range to be full", err)
	}

	// The first restart adds a range, and the second finds it already there.
	for range 2 {
		must(t, s.Stop())
		s = serve(t, withDataDir, withCluster)
		createServices(20)
	}

	list, err := clientFor(t, s.Config()).CoreV1().Services("default").List(t.Context(), metav1.ListOptions{})
	must(t, err)
	distinctIPs := map[string]bool{}
	for _, service := range list.Items {
		distinctIPs[service.Spec.ClusterIP] = true
		if got, want := service.Spec.ClusterIP, wantIPs[service.Name]; got != want {
			t.Errorf("address of %s = %s, want %s", service.Name, got, want)
		}
	}
	if len(distinctIPs) != len(wantIPs) {
		t.Errorf("got %d distinct addresses, want %d", len(distinctIPs), len(wantIPs))
	}
}

// A new cluster gives its Services reserved addresses, and a data directory keeps the range that it
// was created with.
func TestRangeOfServices(t *testing.T) {
	plain := func(*server.Options) {}
	asIn024 := func(o *server.Options) { o.Cluster, o.Flags = true, []string{"service-cluster-ip-range=10.0.0.0/24"} }
	for name, tc := range map[string]struct {
		starts     []func(*server.Options)
		wantRanges string
	}{
		"new cluster":   {starts: []func(*server.Options){withCluster, plain, withCluster}, wantRanges: "240.0.0.0/16"},
		"older cluster": {starts: []func(*server.Options){asIn024, withCluster}, wantRanges: "10.0.0.0/24 10.0.0.0/16"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for i, mode := range tc.starts {
				s := serve(t, func(o *server.Options) { o.DataDir, o.Storage = dir, file.Relaxed }, mode)
				service, err := createService(t, s, fmt.Sprint("s", i))
				must(t, err)
				list, err := clientFor(t, s.Config()).NetworkingV1().ServiceCIDRs().List(t.Context(), metav1.ListOptions{})
				must(t, err)
				must(t, s.Stop())

				var ranges []string
				for _, item := range list.Items {
					ranges = append(ranges, item.Spec.CIDRs...)
				}
				if got := strings.Join(ranges, " "); got != tc.wantRanges {
					t.Fatalf("ranges after start %d = %s, want %s", i, got, tc.wantRanges)
				}
				if widest := ranges[len(ranges)-1]; !netip.MustParsePrefix(widest).Contains(netip.MustParseAddr(service.Spec.ClusterIP)) {
					t.Errorf("address after start %d = %s, want one in %s", i, service.Spec.ClusterIP, widest)
				}
			}
		})
	}
}

// A cluster adds no second range if the user chose a range, or if calls to a mapped Service in the
// second range would go through an HTTP proxy.
func TestWhichClustersKeepOneRange(t *testing.T) {
	const (
		customRange   = "--apiserver-flag=service-cluster-ip-range=198.51.100.0/24"
		mappedService = "--service=default/hooks=1"
		plainRange    = "--apiserver-flag=service-cluster-ip-range=10.0.0.0/24"
	)
	tests := map[string]struct {
		flag, noProxy string
		wantRanges    int
	}{
		"the user's range":             {flag: customRange, noProxy: "*", wantRanges: 1},
		"NO_PROXY has the first range": {flag: mappedService, noProxy: ".svc,10.0.0.0/24", wantRanges: 1},
		"NO_PROXY has both":            {flag: mappedService, noProxy: ".svc,10.0.0.0/16", wantRanges: 2},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			// net/http reads these variables only once, so each server runs in its own process,
			// and the test's client ignores them.
			t.Setenv("HTTPS_PROXY", "127.0.0.1:1")
			t.Setenv("NO_PROXY", tc.noProxy)
			config := start(t, "--storage=memory", "--cluster", plainRange, tc.flag).config(t)
			config.Proxy = func(*http.Request) (*url.URL, error) { return nil, nil }

			ranges, err := clientFor(t, config).NetworkingV1().ServiceCIDRs().List(t.Context(), metav1.ListOptions{})

			must(t, err)
			if len(ranges.Items) != tc.wantRanges {
				t.Errorf("got %v, want %d ranges", ranges.Items, tc.wantRanges)
			}
		})
	}
}
