// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"testing"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// configuredClient is a client that only reveals its config.
type configuredClient extension.APIServer

func (c configuredClient) APIServer() extension.APIServer { return extension.APIServer(c) }

func clientFor(host, caBundle string) configuredClient {
	tls := rest.TLSClientConfig{CAData: []byte(caBundle)}
	return configuredClient{Config: &rest.Config{Host: host, TLSClientConfig: tls}}
}

// One cluster can have several addresses. So two configs suggest different clusters only if they
// share neither the address nor a CA. When in doubt, they count as the same.
func TestServersDiffer(t *testing.T) {
	hub := clientFor("https://hub.test", "hub\nCA\n")
	insecure := clientFor("https://alias.test", "")
	insecure.Config.Insecure = true
	tests := map[string]struct {
		other extension.Client
		want  bool
	}{
		"same address":              {other: clientFor("https://hub.test", ""), want: false},
		"address spelled otherwise": {other: clientFor("HUB.test:443/", "other CA"), want: false},
		"same CA, other line ends":  {other: clientFor("https://inside.test", "hub\r\nCA"), want: false},
		"same CA in a bundle":       {other: clientFor("https://inside.test", "next CA\nhub\nCA\n"), want: false},
		"unknown config":            {other: nil, want: false},
		"no check of certificates":  {other: insecure, want: false},

		"another address and CA": {other: clientFor("https://spoke.test", "spoke CA"), want: true},
		"another port":           {other: clientFor("https://hub.test:6443", ""), want: true},
		"another path":           {other: clientFor("https://hub.test/clusters/spoke", ""), want: true},
		"fake client":            {other: configuredClient{}, want: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			expect.Equal(t, "serversDiffer(hub, other)", serversDiffer(hub, test.other), test.want)
			expect.Equal(t, "serversDiffer(other, hub)", serversDiffer(test.other, hub), test.want)
		})
	}
}
