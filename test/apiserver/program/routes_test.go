// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/test/apiserver/internal/egress"
	"github.com/wherry-dev/wherry/test/apiserver/internal/identity"
	"github.com/wherry-dev/wherry/test/apiserver/server"
)

// Options.Services routes the webhook calls for a Service to a local port. The certificate must
// still be valid for the name of the Service.
func TestMappedServices(t *testing.T) {
	address, caBundle := startWebhookServerFor(t, "bad.default.svc", "hooks.default.svc")
	allowDialsOnlyTo(t, address.String())
	toWebhooks := fmt.Sprint("=", address.Port)
	config := serve(t, func(o *server.Options) {
		o.Flags = []string{"service-cluster-ip-range=198.51.100.0/24"}
		o.Services = []string{
			"default/hooks=1", // loses against the route for port 443
			"default/bad" + toWebhooks,
			"default/hooks:443" + toWebhooks,
			"default/misnamed" + toWebhooks,      // not in the certificate
			"default/unmapped:8443" + toWebhooks, // wrong port
			"other/unmapped" + toWebhooks,        // wrong namespace
		}
	}).Config()
	probe := egressProbe{t: t, config: config, client: clientFor(t, config), servicePort: 443, caBundle: caBundle}
	for _, name := range []string{"bad", "hooks", "misnamed", "unmapped"} {
		probe.addService(name, core.ServiceSpec{Ports: []core.ServicePort{{Port: 443}}})
	}

	// The probe names its object after the Service, and the webhook denies the name "bad".
	probe.wantAdmissionResponse("bad", "bad is not welcome")

	// The probe repeats its create, so "already exists" shows that a conversion has succeeded.
	probe.wantConversionResponse("hooks", "already exists")
	probe.wantGetResponse("/apis/hooks.example.com/v2/namespaces/default/widgets/w", `"paint":"red"`)

	const certificateError, adviceToMap = "not misnamed.default.svc", "--service"
	probe.wantAdmissionResponse("misnamed", certificateError)
	probe.wantAdmissionResponse("unmapped", adviceToMap)
	probe.wantConversionResponse("misnamed", certificateError)
	probe.wantConversionResponse("unmapped", adviceToMap)
}

// A mapping must have the form namespace/name[:port]=localPort.
func TestInvalidServiceMappings(t *testing.T) {
	tests := []struct {
		values  []string
		wantErr string
	}{
		{values: []string{"", "b=1", "/b=1", "a/b/c=1"}, wantErr: "namespace/name"},
		{values: []string{"a/b:=1", "a/b:https=1", "a/b:0=1"}, wantErr: "namespace/name"},
		{values: []string{"a/b", "a/b=0", "a/b=65536", "a/b=hooks.example:443"}, wantErr: "always 127.0.0.1"},
		{values: []string{"a/b=1,a/b=2"}, wantErr: "also mapped"},
	}
	for _, tc := range tests {
		for _, value := range tc.values {
			_, err := egress.ParseRoutes(strings.Split(value, ","))
			wantContains(t, "error for "+value, fmt.Sprint(err), tc.wantErr)
		}
	}

	// The program reports the same error.
	refused(t, exitFailed, []string{"--storage", "memory", "--service", "a/b"}, "always 127.0.0.1")
}

// startWebhookServerFor serves the test webhooks on loopback, with a certificate for dnsNames.
func startWebhookServerFor(t *testing.T, dnsNames ...string) (address *net.TCPAddr, caBundle []byte) {
	t.Helper()
	authority, err := identity.New()
	must(t, err)
	cert, key, err := authority.Serving(dnsNames, net.IPv4(127, 0, 0, 1))
	must(t, err)
	pair, err := tls.X509KeyPair(cert, key)
	must(t, err)

	hooks := httptest.NewUnstartedServer(webhooks())
	hooks.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	hooks.StartTLS()
	t.Cleanup(hooks.Close)
	return hooks.Listener.Addr().(*net.TCPAddr), authority.CA()
}

// allowDialsOnlyTo blocks the API server's connections to other addresses, and fails the test.
func allowDialsOnlyTo(t *testing.T, allowed string) {
	dial := egress.Dial
	t.Cleanup(func() { egress.Dial = dial })
	egress.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != allowed {
			t.Errorf("the server dialed %s, want only %s", address, allowed)
			return nil, errors.New(reachedDialer)
		}
		return dial(ctx, network, address)
	}
}
