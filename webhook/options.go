// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
)

// DefaultPort is the default of Options.Port.
var DefaultPort = 9443

// Options are the settings of a webhook server.
type Options struct {
	// Host is the address to listen on. Default: all addresses.
	Host string

	// Port is the port to listen on. Default: DefaultPort. A negative port,
	// such as -1, disables the server: webhooks can be registered but are not
	// served, and StartedChecker succeeds.
	Port int

	// CertDir is the directory of the certificate, the key and the client CA.
	// Default: k8s-webhook-server/serving-certs in the directory for temporary
	// files.
	CertDir string

	// CertName is the PEM file with the certificate chain, leaf first. Default:
	// tls.crt. The certificate and the key are read again every 5 s. They are
	// not used if TLSOpts set a certificate.
	CertName string

	// KeyName is the file with the private key. Default: tls.key.
	KeyName string

	// ClientCAName is the PEM file with the CA certificates for client
	// certificates. If it is empty, clients need no certificate. It is read
	// again every 5 s; a change applies to new connections.
	ClientCAName string

	// TLSOpts modify the TLS configuration when the server starts. HTTP/2 is
	// used only if one of them adds "h2" to NextProtos. The minimal version is
	// TLS 1.2 by default. If TLSOpts set GetCertificate or Certificates, the
	// files are not read. With GetConfigForClient they are optional.
	TLSOpts []func(*tls.Config)

	// WebhookMux is the mux for the webhooks. It can have other handlers too.
	// Default: a new mux.
	WebhookMux *http.ServeMux
}

func (o *Options) setDefaults() {
	o.Port = cmp.Or(o.Port, DefaultPort)
	o.CertDir = cmp.Or(o.CertDir, defaultCertDir())
	o.CertName = cmp.Or(o.CertName, "tls.crt")
	o.KeyName = cmp.Or(o.KeyName, "tls.key")
	if o.WebhookMux == nil {
		o.WebhookMux = http.NewServeMux()
	}
}

func defaultCertDir() string {
	return filepath.Join(os.TempDir(), "k8s-webhook-server", "serving-certs")
}

func (o *Options) disabled() bool { return o.Port < 0 }

func (o *Options) address() string { return net.JoinHostPort(o.Host, strconv.Itoa(o.Port)) }
