// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const operatorWithService = `
{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {template: {metadata: {labels: {app: a}}, spec: {
  containers: [{name: manager, volumeMounts: [{name: cert, mountPath: /cert}]}],
  volumes: [{name: cert, secret: {secretName: serving}}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: hooks}, spec: {selector: {app: a}}}`

const (
	servingCertificate = `
---
{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: a}, spec: {secretName: serving, dnsNames: [hooks.default.svc]}}`
	metricsCertificate = `
---
{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: b}, spec: {secretName: b, dnsNames: [metrics.default.svc]}}`
	emptySecret  = "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: serving}}"
	filledSecret = "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: serving}, stringData: {tls.crt: a}}"
	job          = "\n---\n{apiVersion: batch/v1, kind: Job, metadata: {name: a}}"
)

func webhookWith(annotation string) string {
	return `
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration,
  metadata: {name: a, annotations: {` + annotation + `}},
  webhooks: [{name: a, clientConfig: {service: {namespace: default, name: hooks}}}]}`
}

// crdWith returns a CRD whose conversion webhook has neither a CA nor a Service.
func crdWith(versions string) string {
	return `
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: a}, spec: {versions: [` + versions + `],
  conversion: {webhook: {clientConfig: {service: {namespace: default, name: absent}}}}}}`
}

// A migrated project can get its CA from anywhere. But one that relies on cert-manager must give the
// CA to each webhook that is called, because it would fail in a real cluster otherwise.
func TestWhereTheCAComesFrom(t *testing.T) {
	withPlaceholder := strings.Replace(servingCertificate, "hooks.default", "SERVICE_NAME.SERVICE_NAMESPACE", 1)
	withCertManager := servingCertificate + webhookWith(InjectCAFrom+": default/a")
	for name, tc := range map[string]struct {
		manifests               string
		wantOwnCA, wantOperator bool
		wantErr                 string
	}{
		"no webhooks":                   {},
		"OLM":                           {manifests: webhookWith(""), wantOwnCA: true},
		"chart":                         {manifests: webhookWith("") + filledSecret, wantOwnCA: true},
		"Job":                           {manifests: webhookWith("") + emptySecret + job, wantOwnCA: true},
		"operator":                      {manifests: webhookWith("") + emptySecret, wantOwnCA: true, wantOperator: true},
		"cert-manager only for metrics": {manifests: webhookWith("") + metricsCertificate, wantOwnCA: true},
		"cert-manager":                  {manifests: withCertManager},
		"Secret of a Certificate":       {manifests: servingCertificate + webhookWith(injectCAFromSecret+": default/serving")},
		"CRD with one version":          {manifests: withCertManager + crdWith("{name: v1}")},
		"CRD with two versions":         {manifests: withCertManager + crdWith("{name: v1}, {name: v2}"), wantErr: "gets no CA"},
		"misspelt Secret":               {manifests: servingCertificate + webhookWith(injectCAFromSecret+": default/b"), wantErr: "gets no CA"},
		"replacements commented out":    {manifests: withPlaceholder + webhookWith(""), wantErr: "gets no CA"},
		"missing Certificate":           {manifests: webhookWith(InjectCAFrom + ": default/a"), wantErr: "not in the manifests"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newStubProject(t, projectFiles{"main.go": mainWithManager, "rendered.yaml": operatorWithService + tc.manifests})

			p, err := Read(t.Context(), dir, Options{})

			if tc.wantErr != "" {
				expect.Contains(t, "error", fmt.Sprint(err), tc.wantErr)
				return
			}
			harness.Must(t, err)
			expect.Equal(t, "has its own CA", p.HasOwnCA, tc.wantOwnCA)
			expect.Equal(t, "the operator fills the Secret", p.OperatorFillsSecret(), tc.wantOperator)
		})
	}
}
