// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// initialToken is the bearer token that a new spokeProxy accepts.
const initialToken = "first"

// spokeProxy is a reverse proxy for the API server of a remote cluster, the spoke. Tests use it to
// revoke the operator's credentials, to simulate outages, and to count requests.
type spokeProxy struct {
	*httptest.Server

	token  atomic.Value // the only bearer token that is accepted, as a string
	hangs  atomic.Bool  // if set, requests get no answer until the test ends
	isDown atomic.Bool  // if set, requests fail with 502

	requests    atomic.Int64
	discoveries atomic.Int64 // requests for /apis, which each new client sends
}

// newSpokeProxy runs a proxy until the test ends. It forwards requests with the credentials of
// server.
func newSpokeProxy(t *testing.T, server *rest.Config) *spokeProxy {
	target, err := url.Parse(server.Host)
	harness.Must(t, err)
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.ErrorLog = log.New(io.Discard, "", 0) // an operator that stops cancels its requests
	forward.Transport, err = rest.TransportFor(server)
	harness.Must(t, err)

	p := &spokeProxy{}
	p.token.Store(initialToken)
	p.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		p.requests.Add(1)
		if req.URL.Path == "/apis" {
			p.discoveries.Add(1)
		}

		switch {
		case p.hangs.Load():
			<-t.Context().Done()
		case p.isDown.Load():
			w.WriteHeader(http.StatusBadGateway)
		case req.Header.Get("Authorization") != "Bearer "+p.token.Load().(string):
			w.WriteHeader(http.StatusUnauthorized)
		default:
			req.Header.Del("Authorization")
			forward.ServeHTTP(w, req)
		}
	}))
	t.Cleanup(p.Close)
	return p
}

// kubeconfig returns the data of a Secret with a kubeconfig for the proxy. If caFile is empty, the
// proxy's certificate is embedded.
func (p *spokeProxy) kubeconfig(t *testing.T, user clientcmdapi.AuthInfo, caFile string) map[string][]byte {
	cluster := &clientcmdapi.Cluster{Server: p.URL, CertificateAuthority: caFile}
	if caFile == "" {
		block := &pem.Block{Type: "CERTIFICATE", Bytes: p.Certificate().Raw}
		cluster.CertificateAuthorityData = pem.EncodeToMemory(block)
	}

	text, err := clientcmd.Write(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"spoke": cluster},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"hub": &user},
		Contexts:       map[string]*clientcmdapi.Context{"spoke": {Cluster: "spoke", AuthInfo: "hub"}},
		CurrentContext: "spoke",
	})
	harness.Must(t, err)
	return map[string][]byte{"kubeconfig": text}
}
