// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

import (
	"context"
	"crypto/x509"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// A Webhook is the live state of a webhook that calls the operator.
type Webhook struct {
	Object   string // the kind and name of its configuration or CRD
	Service  string // the name of its Service
	Host     string // the name that the operator's certificate must have
	CABundle []byte
}

// Webhooks reads the installed webhooks that call the operator.
func (i *Installer) Webhooks(ctx context.Context) ([]Webhook, error) {
	var all []Webhook
	for _, object := range i.project.Objects {
		if len(project.CalledHooks(object)) == 0 {
			continue
		}

		stored := &unstructured.Unstructured{}
		stored.SetGroupVersionKind(object.GroupVersionKind())
		if err := i.options.Client.Get(ctx, client.ObjectKeyFromObject(object), stored); err != nil {
			return nil, err
		}
		for _, hook := range project.ServiceHooks(stored) {
			all = append(all, Webhook{
				Object:   project.Describe(stored),
				Service:  hook.Service.Name,
				Host:     project.HostOf(hook),
				CABundle: hook.CABundle,
			})
		}
	}
	return all, nil
}

// Verify returns nil if the API server would accept the certificate chain, which must not be empty.
func (w Webhook) Verify(chain []*x509.Certificate) error {
	options := x509.VerifyOptions{DNSName: w.Host, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	if !options.Roots.AppendCertsFromPEM(w.CABundle) {
		return fmt.Errorf("%s has no caBundle", w.Object)
	}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}

	if _, err := chain[0].Verify(options); err != nil {
		return fmt.Errorf("%s does not trust the operator's certificate: %w", w.Object, err)
	}
	return nil
}
