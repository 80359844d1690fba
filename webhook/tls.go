// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"

	"github.com/wherry-dev/wherry/internal/httpserver"
	"github.com/wherry-dev/wherry/webhook/certwatcher"
)

// tlsSetup is the TLS configuration of a server and the functions that keep it
// up to date.
type tlsSetup struct {
	config   *tls.Config
	watchers []func(context.Context)
}

// setUpTLS creates the TLS configuration from the options and their files.
func (s *DefaultServer) setUpTLS() (*tlsSetup, error) {
	o := s.Options
	config := httpserver.TLSConfig(o.TLSOpts)
	made := &tlsSetup{config: config}
	if !httpserver.HasCertificate(config) {
		switch pair, err := certwatcher.New(filepath.Join(o.CertDir, o.CertName), filepath.Join(o.CertDir, o.KeyName)); {
		case err == nil:
			config.GetCertificate = pair.GetCertificate
			made.watchers = append(made.watchers, func(ctx context.Context) { _ = pair.Start(ctx) }) // it always returns nil
		case config.GetConfigForClient != nil && errors.Is(err, fs.ErrNotExist):
			s.log.Info("There are no certificate files, so GetConfigForClient must return a certificate", "error", err.Error())
		default:
			return nil, explainMissingCertificate(err, o.CertDir)
		}
	}
	if o.ClientCAName != "" {
		ca, err := newClientCA(filepath.Join(o.CertDir, o.ClientCAName), s.log)
		if err != nil {
			return nil, err
		}
		ca.require(config)
		made.watchers = append(made.watchers, ca.poll)
	}
	return made, nil
}

// explainMissingCertificate adds how to get a certificate to the error of a
// missing file. The text is in the Op of a PathError because os.IsNotExist, which
// callers use, does not unwrap other errors.
func explainMissingCertificate(err error, certDir string) error {
	var missing *fs.PathError
	if !errors.Is(err, fs.ErrNotExist) || !errors.As(err, &missing) {
		return err
	}
	remedy := "webhook server: there is no certificate; set CertDir in webhook.Options to its directory " +
		"(in a cluster, cert-manager can create the certificate), or use webhook.NewSelfSigned for development"

	// The flags of a project's main package are not visible from here, so the text says whom they
	// are for. Whoever has set CertDir expects a certificate there, and must not disable the webhooks.
	if certDir == defaultCertDir() {
		remedy += "; in a project from wherry new, use make run, or pass --webhook-port=-1 to disable the webhooks, " +
			"or --webhook-manifests=config/webhook/manifests.yaml to serve them to an API server on this machine"
	}
	return &fs.PathError{Op: remedy + ": " + missing.Op, Path: missing.Path, Err: missing.Err}
}

// watch starts the watchers. The returned function stops them and waits for them.
func (s *tlsSetup) watch(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, w := range s.watchers {
		running.Go(func() { w(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}
