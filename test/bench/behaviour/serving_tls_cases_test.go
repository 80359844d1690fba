// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"crypto/tls"
	"fmt"
	"io"
	stdlog "log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	certutil "k8s.io/client-go/util/cert"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// servingTLSCases cover how the TLSOpts of the webhook and metrics servers combine with their
// certificates. The servers have no handler for "/", so a 404 shows that the handshake worked.
func servingTLSCases() []testCase {
	return []testCase{
		{area: "serving", name: "a client CA beside GetConfigForClient", run: clonedConfigKeepsClientCA},
		{area: "serving", name: "a self-signed certificate beside GetConfigForClient", run: clonedConfigWithSelfSigned},
		{area: "serving", name: "a self-signed certificate with RSA cipher suites", run: selfSignedWithRSA},
		{area: "serving", name: "webhooks: GetConfigForClient beside files", run: certFilesStayInUse(serveWebhooks)},
		{area: "serving", name: "metrics: GetConfigForClient beside files", run: certFilesStayInUse(serveMetrics)},
		{
			area: processArea,
			name: "a failed handshake with the metrics server",
			why:  "errors of net/http go to the logger",
			run:  handshakeErrorLog,
		},
	}
}

// clonedConfigKeepsClientCA checks that a clone of the TLS configuration still requires a client
// certificate.
func clonedConfigKeepsClientCA(t *testing.T, o *outcome) {
	dir := newCertDir(t)
	pair := loadKeyPair(t, dir)
	ownCertificate := func(c *tls.Config) {
		c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	s, address := newWebhookServer(t, webhook.Options{
		CertDir:      dir,
		ClientCAName: "ca.crt",
		TLSOpts:      []func(*tls.Config){ownCertificate, clonePerClientWithHTTP2},
	})
	startListening(t, address, s)

	namesCAs := false
	response := getHTTPS(address, &tls.Config{
		GetClientCertificate: func(info *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			namesCAs = len(info.AcceptableCAs) > 0
			return &tls.Certificate{}, nil // sends no certificate
		},
	})

	o.expect(t, "response without a client certificate", response, noResponse)
	o.expect(t, "the server names its CAs", namesCAs, true)
}

// clonedConfigWithSelfSigned checks that a clone has the certificate for localhost, which the
// metrics server generates if CertDir is empty, and that the clone can replace it.
func clonedConfigWithSelfSigned(t *testing.T, o *outcome) {
	address := serveMetrics(t, t.TempDir(), clonePerClientWithHTTP2)
	o.expect(t, "response", getHTTPS(address, &tls.Config{}), "HTTP/2.0 404 from [localhost]")

	pair := loadKeyPair(t, newCertDir(t))
	address = serveMetrics(t, t.TempDir(), func(c *tls.Config) {
		c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			clone := c.Clone()
			clone.NextProtos = nil
			clone.Certificates = []tls.Certificate{pair}
			return clone, nil
		}
	})
	response := getHTTPS(address, &tls.Config{ServerName: "files"})
	o.expect(t, "the copy has its own", response, "HTTP/1.1 404 from [files]")
}

// selfSignedWithRSA checks that the generated certificate works if only an RSA cipher suite is
// allowed.
func selfSignedWithRSA(t *testing.T, o *outcome) {
	address := serveMetrics(t, t.TempDir(), func(c *tls.Config) {
		c.NextProtos = nil
		c.MaxVersion = tls.VersionTLS12 // TLS 1.3 ignores CipherSuites
		c.CipherSuites = []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}
	})

	o.expect(t, "response", getHTTPS(address, &tls.Config{}), "HTTP/1.1 404 from [localhost]")
}

// certFilesStayInUse checks that a server loads the certificate in CertDir although
// GetConfigForClient is set.
func certFilesStayInUse(serve func(*testing.T, string, func(*tls.Config)) string) func(*testing.T, *outcome) {
	return func(t *testing.T, o *outcome) {
		dir := newCertDir(t)
		address := serve(t, dir, func(c *tls.Config) {
			c.NextProtos = []string{"http/1.1"}
			c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, nil }
		})
		o.expect(t, "it returns nil", getHTTPS(address, &tls.Config{}), "HTTP/1.1 404 from [files]")

		address = serve(t, dir, clonePerClientWithHTTP2)
		o.expect(t, "it returns a copy with HTTP/2", getHTTPS(address, &tls.Config{}), "HTTP/2.0 404 from [files]")
	}
}

// handshakeErrorLog checks whether errors of the HTTP server end up in the standard library's log.
func handshakeErrorLog(t *testing.T, o *outcome) {
	printed := lineRecorder{&sequence{}}
	defer stdlog.SetOutput(stdlog.Writer())
	stdlog.SetOutput(printed)
	address := serveMetrics(t, newCertDir(t), func(*tls.Config) {})
	conn, err := net.Dial("tcp", address)
	must(t, err)
	defer func() { _ = conn.Close() }()

	_, err = conn.Write(make([]byte, 5)) // an invalid header of a TLS record
	must(t, err)
	_, _ = io.Copy(io.Discard, conn) // the server reports the error before it closes the connection

	logged := strings.Contains(printed.String(), "TLS handshake error")
	o.expect(t, "printed by package log", logged, perLibrary{upstream: true, wherry: false})
}

// lineRecorder is an io.Writer that records each write.
type lineRecorder struct{ *sequence }

func (l lineRecorder) Write(line []byte) (int, error) {
	l.add(string(line))
	return len(line), nil
}

// clonePerClientWithHTTP2 is an element of TLSOpts that gives each client a changed copy of the
// server's configuration.
func clonePerClientWithHTTP2(c *tls.Config) {
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		own := c.Clone()
		own.NextProtos = []string{"h2"}
		return own, nil
	}
}

// newCertDir returns a folder with a certificate for the name "files", and its CA.
func newCertDir(t *testing.T) string {
	chain, key, err := certutil.GenerateSelfSignedCertKey("files", nil, nil)
	must(t, err)
	dir := t.TempDir()
	for name, content := range map[string][]byte{"tls.crt": chain, "tls.key": key, "ca.crt": chain} {
		must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return dir
}

func loadKeyPair(t *testing.T, dir string) tls.Certificate {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
	must(t, err)
	return pair
}

// serveWebhooks runs a webhook server until the case ends.
func serveWebhooks(t *testing.T, certDir string, tlsOpt func(*tls.Config)) (address string) {
	s, address := newWebhookServer(t, webhook.Options{CertDir: certDir, TLSOpts: []func(*tls.Config){tlsOpt}})
	startListening(t, address, s)
	return address
}

// serveMetrics runs a metrics server with TLS until the case ends.
func serveMetrics(t *testing.T, certDir string, tlsOpt func(*tls.Config)) (address string) {
	address = freeAddress(t)
	s, err := metricsserver.NewServer(metricsserver.Options{
		BindAddress: address, SecureServing: true, CertDir: certDir, TLSOpts: []func(*tls.Config){tlsOpt},
	}, server, nil)
	must(t, err)
	startListening(t, address, s)
	return address
}

const noResponse = "none"

// getHTTPS requests "/", and returns "PROTOCOL STATUS from [NAME IN THE CERTIFICATE]" or
// noResponse.
func getHTTPS(address string, config *tls.Config) string {
	config.InsecureSkipVerify = true // the outcome has the name
	transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport, Timeout: timeout}).Get("https://" + address + "/")
	if err != nil {
		return noResponse
	}
	_ = response.Body.Close()
	return fmt.Sprint(response.Proto, " ", response.StatusCode, " from ", response.TLS.PeerCertificates[0].DNSNames)
}
