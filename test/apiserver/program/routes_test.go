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
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/apiserver/identity"
	"github.com/wherry-dev/wherry/test/apiserver/internal/egress"
	"github.com/wherry-dev/wherry/test/apiserver/server"
)

func TestMappedServices(t *testing.T) {
	authority, err := identity.New()
	must(t, err)
	cert, key, err := authority.Serving([]string{"bad.default.svc", "hooks.default.svc"}, net.IPv4(127, 0, 0, 1))
	must(t, err)
	pair, err := tls.X509KeyPair(cert, key)
	must(t, err)
	hooks := httptest.NewUnstartedServer(webhooks())
	hooks.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	hooks.StartTLS()
	t.Cleanup(hooks.Close)
	local := hooks.Listener.Addr().(*net.TCPAddr)

	dial := egress.Dial
	t.Cleanup(func() { egress.Dial = dial })
	egress.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != local.String() {
			t.Errorf("the server dialed %s", address)
			return nil, errors.New(dialed)
		}
		return dial(ctx, network, address)
	}
	config := serve(t, func(o *server.Options) {
		o.Flags = []string{"service-cluster-ip-range=198.51.100.0/24"}
		o.Services = []string{"default/hooks=1"} // the route for its port wins
		for _, service := range []string{"default/bad", "default/hooks:443", "default/misnamed", "default/unmapped:8443", "other/unmapped"} {
			o.Services = append(o.Services, fmt.Sprintf("%s=%d", service, local.Port))
		}
	}).Config()
	n := network{t, config, clientFor(t, config), 443, authority.CA()}
	for _, name := range []string{"bad", "hooks", "misnamed", "unmapped"} {
		service := &core.Service{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: core.ServiceSpec{Ports: []core.ServicePort{{Port: n.port}}}}
		must(t, second(n.client.CoreV1().Services("default").Create(t.Context(), service, metav1.CreateOptions{})))
	}
	n.callAdmission("bad", "bad is not welcome")
	n.callConversion("hooks", "already exists") // the answer after the widget was stored
	n.expect("/apis/hooks.example.com/v2/namespaces/default/widgets/w", `"paint":"red"`)
	for _, call := range []func(service, want string){n.callAdmission, n.callConversion} {
		call("misnamed", "not misnamed.default.svc")
		call("unmapped", "--service")
	}
}

func TestInvalidServiceMappings(t *testing.T) {
	for want, values := range map[string][]string{
		"namespace/name":   {"", "b=1", "/b=1", "a/b/c=1", "a/b:=1", "a/b:https=1", "a/b:0=1"},
		"always 127.0.0.1": {"a/b", "a/b=0", "a/b=65536", "a/b=hooks.example:443"},
		"also mapped":      {"a/b=1,a/b=2"},
	} {
		for _, value := range values {
			if _, err := egress.ParseRoutes(strings.Split(value, ",")); !strings.Contains(text(err), want) {
				t.Errorf("%q: %v; want %q", value, err, want)
			}
		}
	}
	refused(t, 1, []string{"--storage", "memory", "--service", "a/b"}, "always 127.0.0.1")
}
