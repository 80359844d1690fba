// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// injector is a Job that may patch the configuration that webhookWith returns.
const injector = `
---
{apiVersion: batch/v1, kind: Job, metadata: {name: inject},
  spec: {template: {spec: {serviceAccountName: injector, containers: [{name: inject}]}}}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: inject},
  roleRef: {name: inject}, subjects: [{kind: ServiceAccount, name: injector, namespace: default}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: inject}, rules: [
  {apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations], resourceNames: [a], verbs: [patch]}]}`

// The test's own CA must not hide that a real cluster may get none. Each configuration needs a source.
func TestWithoutSourceOfCA(t *testing.T) {
	const validating = "ValidatingWebhookConfiguration a"
	const pemHeader = "-----BEGIN CERTIFICATE-----"
	plain := webhookWith("")
	fromSecret := webhookWith(injectCAFromSecret + ": default/serving")
	injectable := strings.Replace(filledSecret, "serving}", "serving, annotations: {"+allowDirectInjection+": 'true'}}", 1)
	mutating := strings.Replace(plain, "Validating", "Mutating", 1)
	withBundle := func(value string) string {
		return strings.Replace(plain, "{service:", "{caBundle: "+base64.StdEncoding.EncodeToString([]byte(value))+", service:", 1)
	}
	withInjector := func(oldAndNew ...string) string {
		return plain + strings.NewReplacer(oldAndNew...).Replace(injector)
	}

	for name, tc := range map[string]struct{ manifests, prerequisites, want string }{
		"caBundle":          {manifests: withBundle(pemHeader)},
		"cert-manager":      {manifests: servingCertificate + webhookWith(InjectCAFrom+": default/a")},
		"OpenShift":         {manifests: webhookWith(openShiftInjectCA + ": 'true'")},
		"shipped Secret":    {manifests: fromSecret + injectable},
		"cluster-admin":     {manifests: withInjector("roleRef: {name: inject}", "roleRef: {name: cluster-admin}")},
		"never called":      {manifests: crdWith("{name: v1}")},
		"Job that patches":  {manifests: withInjector()},
		"Job that updates":  {manifests: withInjector("[patch]", "[update]")},
		"right to all":      {manifests: withInjector("[validatingwebhookconfigurations], resourceNames: [a]", "['*']")},
		"second Deployment": {manifests: withInjector("batch/v1, kind: Job", "apps/v1, kind: Deployment")},
		"CronJob":           {manifests: withInjector("Job", "CronJob", "{template:", "{jobTemplate: {spec: {template:", "}}}}", "}}}}}}")},

		"nothing":                 {manifests: plain, want: validating},
		"placeholder":             {manifests: withBundle("\n"), want: validating},
		"OpenShift turned off":    {manifests: webhookWith(openShiftInjectCA + ": 'false'"), want: validating},
		"word as placeholder":     {manifests: withBundle("TODO"), want: validating},
		"Secret not injectable":   {manifests: fromSecret + filledSecret, want: validating},
		"missing Secret":          {manifests: fromSecret, want: validating},
		"Job of a prerequisite":   {manifests: plain, prerequisites: injector, want: validating},
		"Job with shared account": {manifests: withInjector("injector", "default"), want: validating},
		"unrelated Job":           {manifests: plain + job, want: validating},
		"right to read":           {manifests: withInjector("[patch]", "[get]"), want: validating},
		"right to another group":  {manifests: withInjector("admissionregistration", "apiextensions"), want: validating},
		"right to another kind":   {manifests: withInjector("validating", "mutating"), want: validating},
		"right to another name":   {manifests: withInjector("[a]", "[b]"), want: validating},
		"right of the operator":   {manifests: withInjector("name: injector", "name: default"), want: validating},
		"unbound role":            {manifests: withInjector("roleRef: {name: inject}", "roleRef: {name: b}"), want: validating},
		"one of two forgotten":    {manifests: withBundle(pemHeader) + mutating, want: "MutatingWebhookConfiguration a"},
	} {
		dir := newStubProject(t, projectFiles{
			"main.go":                   mainWithManager,
			"rendered.yaml":             operatorWithService + tc.manifests,
			"test/prerequisites/a.yaml": tc.prerequisites,
		})

		p, err := Read(t.Context(), dir, Options{})

		harness.Must(t, err)
		expect.Equal(t, name, strings.Join(p.WithoutSourceOfCA(), ", "), tc.want)
	}
}
