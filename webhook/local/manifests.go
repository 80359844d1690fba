// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/manifest"
	"github.com/wherry-dev/wherry/webhook"
)

// loopback is the address that an API server on this machine calls.
const loopback = "127.0.0.1"

// New returns Webhooks for an API server on this machine. The webhook configurations are read from the YAML file manifests, such
// as the one that controller-gen writes. The server listens on a free port and has a self-signed certificate. The caller gives
// Server to the manager, sets Client, and adds the Webhooks to the manager.
//
// The configurations keep the names that they have in the file, which many projects share. They
// overwrite those of the same name in the cluster, and are deleted at the stop.
func New(manifests string) (*Webhooks, error) {
	configurations, err := readConfigurations(manifests)
	if err != nil {
		return nil, fmt.Errorf("read webhook configurations from %s: %w", manifests, err)
	}
	certificate, err := webhook.NewSelfSigned(loopback)
	if err != nil {
		return nil, err
	}
	// Another program may take the port before the server does. The server then fails to start, and says so.
	listener, err := net.Listen("tcp", net.JoinHostPort(loopback, "0"))
	if err != nil {
		return nil, fmt.Errorf("find a free port for the webhooks: %w", err)
	}
	address := listener.Addr().(*net.TCPAddr)
	if err := listener.Close(); err != nil {
		return nil, fmt.Errorf("find a free port for the webhooks: %w", err)
	}
	return &Webhooks{
		Server:  webhook.NewServer(webhook.Options{Host: loopback, Port: address.Port, TLSOpts: []func(*tls.Config){certificate.TLS}}),
		Address: address.String(), CABundle: certificate.CABundle, Configurations: configurations,
	}, nil
}

// readConfigurations returns the webhook configurations in a file. It fails if there are none, or other objects.
func readConfigurations(name string) (all []client.Object, err error) {
	documents, err := manifest.Read(name)
	if err != nil {
		return nil, err
	}
	for _, document := range documents {
		configuration, err := decodeConfiguration(document)
		if err != nil {
			return nil, err
		}
		all = append(all, configuration)
	}
	if len(all) == 0 {
		return nil, errors.New("there are none")
	}
	return all, nil
}

func decodeConfiguration(d manifest.Document) (client.Object, error) {
	var configuration client.Object
	switch d.GroupVersionKind() {
	case admissionregistrationv1.SchemeGroupVersion.WithKind("MutatingWebhookConfiguration"):
		configuration = &admissionregistrationv1.MutatingWebhookConfiguration{}
	case admissionregistrationv1.SchemeGroupVersion.WithKind("ValidatingWebhookConfiguration"):
		configuration = &admissionregistrationv1.ValidatingWebhookConfiguration{}
	default:
		return nil, fmt.Errorf("%s %q is not a webhook configuration of admissionregistration.k8s.io/v1", d.APIVersion, d.Kind)
	}
	return configuration, d.Into(configuration)
}
