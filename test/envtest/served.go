// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// WaitUntilServed waits until this process serves all installed webhooks. Call it after starting the manager under test. If ctx
// ends first, the error contains a webhook and the reason why it is not served. controller-runtime has no such method. There, tests
// wait for the port, which does not detect a wrong path.
func (o *WebhookInstallOptions) WaitUntilServed(ctx context.Context) error {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(o.LocalServingCAData)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}
	defer transport.CloseIdleConnections()
	c := &http.Client{Transport: transport}
	calls, err := o.calls()
	if err != nil {
		return err
	}
	for _, w := range calls {
		err := poll(ctx, orDefault(o.PollInterval, defaultPollInterval), func() error {
			c.Timeout = deadline.Grace(probeLimit)
			return answers(c, w.url)
		})
		if err != nil {
			return fmt.Errorf("envtest: webhook %s calls %s: %w", w.name, w.url, err)
		}
	}
	return nil
}

// answers returns nil if a webhook's URL is served, or the reason why not. It does not use ctx, because the last response is more
// useful than a timeout.
func answers(c *http.Client, url string) error {
	got, err := c.Post(url, "application/json", strings.NewReader("{}"))
	if verify, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("another certificate is served there than that of LocalServingCertDir; set the webhook server's CertDir to it: %w", verify)
	}
	if err != nil {
		return fmt.Errorf("no webhook server answers; give the manager one on LocalServingHost and LocalServingPort, and start it: %w", err)
	}
	got.Body.Close()
	if got.StatusCode == http.StatusNotFound {
		return errors.New("no webhook is registered at that path; register the webhook with the manager, or correct the path in its configuration")
	}
	return nil
}

// call is the name and URL of a webhook.
type call struct{ name, url string }

// calls returns the webhooks that call this process.
func (o *WebhookInstallOptions) calls() ([]call, error) {
	address, err := o.address()
	if err != nil {
		return nil, err
	}
	var out []call
	add := func(name string, c admissionregistrationv1.WebhookClientConfig) {
		if c.URL != nil && strings.HasPrefix(*c.URL, "https://"+address+"/") {
			out = append(out, call{name, *c.URL})
		}
	}
	for _, c := range o.MutatingWebhooks {
		for _, w := range c.Webhooks {
			add(w.Name, w.ClientConfig)
		}
	}
	for _, c := range o.ValidatingWebhooks {
		for _, w := range c.Webhooks {
			add(w.Name, w.ClientConfig)
		}
	}
	return out, nil
}
