// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// tracing marks the requests that pass it.
type tracing struct{ next http.RoundTripper }

func (t tracing) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.Header.Add("Traceparent", "1")
	return t.next.RoundTrip(req)
}

func TestTransportCanBeWrappedBeforeTheStart(t *testing.T) {
	for name, c := range map[string]struct {
		timeout             time.Duration
		election, ownClient bool
	}{
		"plain":                          {},
		"timeout":                        {timeout: time.Minute},
		"election":                       {election: true},
		"election and Client.HTTPClient": {election: true, ownClient: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, ctx := newTestServer(0), t.Context()
				config, o, own := w.Config(), w.electionOptions(), w.HTTPClient()
				config.Timeout, o.LeaderElection, o.MapperProvider = c.timeout, c.election, nil
				if c.ownClient {
					o.Client.HTTPClient = own
				}
				m, err := New(config, o)
				must(t, err)
				pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"}}
				_, err = m.GetCache().GetInformer(ctx, pod)
				must(t, err)
				w.Forget()

				own.Transport, m.GetHTTPClient().Transport = tracing{own.Transport}, tracing{m.GetHTTPClient().Transport}
				stop := start(t, m)
				<-m.Elected()
				must(t, m.GetClient().Create(ctx, pod), m.GetAPIReader().List(ctx, &corev1.PodList{}))
				m.GetEventRecorder("test").Eventf(pod, nil, corev1.EventTypeNormal, "Created", "Create", "created")
				must(t, stop())

				for _, r := range w.Requests() {
					if r.Resource != "leases" { // the election has a client of its own
						expect.Equal(t, "marks of "+r.String(), len(r.HTTP.Header.Values("Traceparent")), 1)
					}
				}
				if c.election {
					expect.ErrorIs(t, "a write after the term", m.GetClient().Delete(ctx, pod), leaderelection.ErrTermOver)
				}
			})
		})
	}
}
