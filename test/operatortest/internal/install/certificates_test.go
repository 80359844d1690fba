// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/cert"

	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/testbuild"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

const host = "hooks.own.svc"

// operatorWithWebhook is a format string. Its argument is an annotation of the webhook configuration.
const operatorWithWebhook = `
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: a, annotations: {%s}},
  webhooks: [{name: a, clientConfig: {service: {namespace: own, name: hooks}}}]}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: a, namespace: own},
  spec: {template: {metadata: {labels: {app: a}}, spec: {containers: [{name: manager}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: hooks, namespace: own}, spec: {selector: {app: a}}}`

const certManagerObjects = `
---
{apiVersion: cert-manager.io/v1, kind: ClusterIssuer, metadata: {name: a}}
---
{apiVersion: trust.cert-manager.io/v1alpha1, kind: Bundle, metadata: {name: a}}
---
{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: ca, namespace: own}, spec: {secretName: ca-key, isCA: true}}
---
{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: serving, namespace: own},
  spec: {secretName: serving-key, dnsNames: [hooks.own.svc]}}`

// newInstaller returns an Installer without a client, and its copy of the webhook configuration.
func newInstaller(t *testing.T, manifests string) (*Installer, *unstructured.Unstructured) {
	p, err := project.Parse(t.TempDir(), []byte(manifests))
	harness.Must(t, err)
	installer := New(p, Options{Log: t.Output(), CertDir: t.TempDir()})
	return installer, installer.project.Objects[0]
}

// trustsServedFiles reports whether a webhook configuration accepts the certificate in CertDir.
func trustsServedFiles(installer *Installer, configuration *unstructured.Unstructured) bool {
	dir := installer.options.CertDir
	served := readKeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
	return served.isTrustedBy([]Webhook{{Host: host, CABundle: project.ServiceHooks(configuration)[0].CABundle}})
}

// Each way to ask cert-manager for a CA works, and none of its objects is installed without its CRD.
func TestAnnotationsOfCertManager(t *testing.T) {
	for _, annotation := range []string{
		"cert-manager.io/inject-ca-from: own/serving",
		"cert-manager.io/inject-ca-from: own/ca",
		"cert-manager.io/inject-ca-from-secret: own/serving-key",
		"cert-manager.io/inject-ca-from-secret: own/ca-key",
	} {
		installer, configuration := newInstaller(t, fmt.Sprintf(operatorWithWebhook, annotation)+certManagerObjects)

		err := installer.simulateCertManager()

		expect.ErrorIs(t, annotation, err, nil)
		expect.Equal(t, annotation+": trusted", trustsServedFiles(installer, configuration), true)
		expect.Equal(t, annotation+": objects to install", len(installer.project.Objects), 3)
	}
}

// The test's own certificate is served until the operator injects another CA. Then the matching
// certificate is served, wherever the operator has put it.
func TestCertificateFollowsTheOperatorsCA(t *testing.T) {
	chain, key, err := cert.GenerateSelfSignedCertKey(host, nil, nil)
	harness.Must(t, err)

	for name, tc := range map[string]struct {
		secret      map[string][]byte
		files       keyPair
		wantTrusted bool
	}{
		"Secret":                 {secret: map[string][]byte{"tls.crt": chain, "tls.key": key, "ca.crt": chain}, wantTrusted: true},
		"Secret with other keys": {secret: map[string][]byte{"cert": chain, "key": key}, wantTrusted: true},
		"files":                  {files: keyPair{chain: chain, key: key}, wantTrusted: true},
		"no private key":         {secret: map[string][]byte{"tls.crt": chain}},
	} {
		t.Run(name, func(t *testing.T) {
			installer, configuration := newInstaller(t, fmt.Sprintf(operatorWithWebhook, ""))
			installer.project.HasOwnCA = true
			harness.Must(t, installer.simulateOwnCA())
			expect.Equal(t, "trusted at first", trustsServedFiles(installer, configuration), true)

			// Do what the operator would do.
			injectCA(configuration.Object, base64.StdEncoding.EncodeToString(chain))
			secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "own", Name: "a"}, Data: tc.secret}
			installer.options.Client = fake.NewClientBuilder().WithObjects(configuration, secret).Build()
			certFile, keyFile := filepath.Join(t.TempDir(), "cert"), filepath.Join(t.TempDir(), "key")
			harness.Must(t, tc.files.write(certFile, keyFile))
			testbuild.Settings{CertDir: installer.options.CertDir}.NoteOwnCertificate(certFile, keyFile)

			harness.Must(t, installer.SyncCertificate(t.Context()))

			expect.Equal(t, "trusted with the operator's CA", trustsServedFiles(installer, configuration), tc.wantTrusted)
			for file, value := range tc.secret {
				mounted, _ := os.ReadFile(filepath.Join(installer.options.CertDir, file))
				expect.Equal(t, file+" is copied", bytes.Equal(mounted, value), tc.wantTrusted)
			}
		})
	}
}
