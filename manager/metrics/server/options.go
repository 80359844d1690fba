// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"path/filepath"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/client-go/rest"
)

// DefaultBindAddress is the default of Options.BindAddress.
var DefaultBindAddress = ":8080"

// Filter wraps a handler, for example to authenticate callers. It is called
// once per path, when the server starts.
type Filter func(log logr.Logger, handler http.Handler) (http.Handler, error)

// Options are the settings of a server.
type Options struct {
	// SecureServing serves HTTPS. If there are no certificate files and no
	// certificate from TLSOpts, the server uses a self-signed certificate,
	// which clients cannot verify.
	SecureServing bool

	// BindAddress is the TCP address to listen on, "host:port". Default:
	// DefaultBindAddress. "0" disables the server.
	BindAddress string

	// ExtraHandlers are additional handlers by path.
	ExtraHandlers map[string]http.Handler

	// FilterProvider creates the filter for all paths. It is called once, with
	// the arguments of NewServer. Without it, anyone who can reach the port can
	// read the metrics.
	FilterProvider func(c *rest.Config, httpClient *http.Client) (Filter, error)

	// CertDir is the directory of the certificate and the key. Default:
	// k8s-metrics-server/serving-certs in the directory for temporary files. A
	// renewed certificate is used within 10 s.
	CertDir string

	// CertName is the file with the certificate chain. Default: tls.crt.
	CertName string

	// KeyName is the file with the private key. Default: tls.key.
	KeyName string

	// HandlerOpts modify the options of promhttp's handler for /metrics.
	HandlerOpts []func(*promhttp.HandlerOpts)

	// TLSOpts modify the TLS configuration before the server starts. HTTP/2 is
	// used only if one of them adds "h2" to NextProtos. The minimal version is
	// TLS 1.2 by default. If TLSOpts set GetCertificate or Certificates, the
	// files are not read.
	TLSOpts []func(*tls.Config)

	// ListenConfig opens the listener.
	ListenConfig net.ListenConfig
}

func (o *Options) setDefaults() {
	if o.BindAddress == "" {
		o.BindAddress = DefaultBindAddress
	}
	if o.CertDir == "" {
		o.CertDir = filepath.Join(os.TempDir(), "k8s-metrics-server", "serving-certs")
	}
	if o.CertName == "" {
		o.CertName = "tls.crt"
	}
	if o.KeyName == "" {
		o.KeyName = "tls.key"
	}
}
