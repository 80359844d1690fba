// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package replicaset_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/rest"
)

// requestCounter is a proxy for the API server that counts requests by namespace.
type requestCounter struct {
	url string

	mu     sync.Mutex
	counts map[request]int
}

// request is the key by which requests are counted.
type request struct {
	namespace string
	method    string
	resource  string // with the subresource, for example "replicasets/status"
	refused   bool
}

// newRequestCounter starts a proxy for the server of cfg, until the test ends.
func newRequestCounter(t *testing.T, cfg *rest.Config) *requestCounter {
	t.Helper()
	transport, err := rest.TransportFor(cfg)
	if err != nil {
		t.Fatal(err)
	}
	target, err := url.Parse(cfg.Host)
	if err != nil {
		t.Fatal(err)
	}
	c := &requestCounter{counts: map[request]int{}}
	proxy := &httputil.ReverseProxy{
		Transport:     transport,
		FlushInterval: -1, // watches
		Rewrite:       func(r *httputil.ProxyRequest) { r.SetURL(target) },
		ModifyResponse: func(r *http.Response) error {
			c.count(r.Request, r.StatusCode >= http.StatusBadRequest)
			return nil
		},
		// Nothing to report: either the client is gone, or it gets the error.
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	c.url = server.URL
	return c
}

// config returns a config for a client whose requests are counted.
func (c *requestCounter) config() *rest.Config { return &rest.Config{Host: c.url, QPS: -1} }

func (c *requestCounter) count(r *http.Request, refused bool) {
	_, path, inNamespace := strings.Cut(r.URL.Path, "/namespaces/")
	if !inNamespace {
		return
	}
	parts := strings.Split(path, "/") // namespace, resource, name, subresource
	if len(parts) < 2 {
		return
	}
	k := request{namespace: parts[0], method: r.Method, resource: parts[1], refused: refused}
	if len(parts) > 3 {
		k.resource += "/" + parts[3]
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[k]++
}

// sum returns the number of requests that match.
func (c *requestCounter) sum(match func(request) bool) (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k, count := range c.counts {
		if match(k) {
			n += count
		}
	}
	return n
}
