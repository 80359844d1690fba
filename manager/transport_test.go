// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"net/http"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// tracingTransport adds a Traceparent header to each request.
type tracingTransport struct{ next http.RoundTripper }

func (t tracingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.Header.Add("Traceparent", "1")
	return t.next.RoundTrip(req)
}

func addTracing(c *http.Client) { c.Transport = tracingTransport{next: c.Transport} }

// A program may wrap the transport of its HTTP clients between New and Start. Each request must
// then pass the wrapper exactly once, although timeouts and leader election copy those clients.
func TestTransportCanBeWrappedBeforeTheStart(t *testing.T) {
	tests := map[string]struct {
		timeout                   time.Duration
		election, useCustomClient bool
	}{
		"plain":                          {},
		"timeout":                        {timeout: time.Minute},
		"election":                       {election: true},
		"election and Client.HTTPClient": {election: true, useCustomClient: true},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			ctx := t.Context()
			server := newTestServer(0)
			config := server.Config()
			config.Timeout = tc.timeout
			options := server.electionOptions()
			options.LeaderElection = tc.election
			options.MapperProvider = nil // use real discovery
			customClient := server.HTTPClient()
			if tc.useCustomClient {
				options.Client.HTTPClient = customClient
			}
			mgr, err := New(config, options)
			must(t, err)

			// Even an informer that already exists must use the wrapper.
			pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"}}
			_, err = mgr.GetCache().GetInformer(ctx, pod)
			must(t, err)
			server.Forget() // drops the requests recorded so far

			addTracing(customClient)
			addTracing(mgr.GetHTTPClient())

			// Send a watch, a write, an uncached read and an Event.
			stop := start(t, mgr)
			<-mgr.Elected()
			must(t, mgr.GetClient().Create(ctx, pod))
			must(t, mgr.GetAPIReader().List(ctx, &corev1.PodList{}))
			mgr.GetEventRecorder("test").Eventf(pod, nil, corev1.EventTypeNormal, "Created", "Create", "created")
			must(t, stop())

			for _, req := range server.Requests() {
				if req.Resource != "leases" { // the election has a client of its own
					headers := req.HTTP.Header.Values("Traceparent")
					expect.Equal(t, "Traceparent headers of "+req.String(), len(headers), 1)
				}
			}
			if tc.election {
				// The wrapper must not let a former leader write.
				err := mgr.GetClient().Delete(ctx, pod)
				expect.ErrorIs(t, "Delete after the stop", err, leaderelection.ErrTermOver)
			}
		})
	}
}
