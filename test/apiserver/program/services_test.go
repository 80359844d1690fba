// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"net/http"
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

// TestClusterHasRoomForServices fills the range that every data folder has, and goes on in a cluster.
func TestClusterHasRoomForServices(t *testing.T) {
	dir := t.TempDir()
	stored := func(o *server.Options) { o.DataDir, o.Storage = dir, file.Relaxed }
	s := serve(t, stored)
	addresses := map[string]string{}
	create := func(count int) {
		for range count {
			service, err := createService(t, s, fmt.Sprint("s", len(addresses)))
			must(t, err)
			addresses[service.Name] = service.Spec.ClusterIP
		}
	}
	create(253)
	if _, err := createService(t, s, "one-too-many"); !strings.Contains(text(err), "range is full") {
		t.Fatalf("without a cluster: %v, want the range of controller-runtime's envtest to be full", err)
	}
	for range 2 {
		must(t, s.Stop())
		s = serve(t, stored, withCluster)
		create(20)
	}
	list, err := clientFor(t, s.Config()).CoreV1().Services("default").List(t.Context(), metav1.ListOptions{})
	must(t, err)
	addresses["kubernetes"] = "10.0.0.1"
	used := map[string]bool{}
	for _, service := range list.Items {
		used[service.Spec.ClusterIP] = true
		if service.Spec.ClusterIP != addresses[service.Name] {
			t.Errorf("%s has the address %s, and had %s", service.Name, service.Spec.ClusterIP, addresses[service.Name])
		}
	}
	if len(used) != len(addresses) {
		t.Errorf("%d Services have %d addresses", len(addresses), len(used))
	}
}

// net/http reads the variables for proxies only once, so the servers have their own processes, and the test's client ignores them.
func TestWhichClustersKeepOneRange(t *testing.T) {
	for name, c := range map[string]struct {
		flag, noProxy string
		want          int
	}{
		"the user's range":             {"--apiserver-flag=service-cluster-ip-range=198.51.100.0/24", "*", 1},
		"NO_PROXY has the first range": {"--service=default/hooks=1", ".svc,10.0.0.0/24", 1},
		"NO_PROXY has both":            {"--service=default/hooks=1", ".svc,10.0.0.0/16", 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("HTTPS_PROXY", "127.0.0.1:1")
			t.Setenv("NO_PROXY", c.noProxy)
			config := start(t, "--storage=memory", "--cluster", c.flag).config(t)
			config.Proxy = func(*http.Request) (*url.URL, error) { return nil, nil }
			ranges, err := clientFor(t, config).NetworkingV1().ServiceCIDRs().List(t.Context(), metav1.ListOptions{})
			must(t, err)
			if len(ranges.Items) != c.want {
				t.Errorf("got %v, want %d ranges", ranges.Items, c.want)
			}
		})
	}
}
