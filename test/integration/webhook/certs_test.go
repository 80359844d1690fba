// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
	"github.com/wherry-dev/wherry/webhook/certs"
)

// Three replicas share one certificate, and no admission request may fail while they renew it.
// Every request passes all three, over a new connection. The test starts the renewal by deleting
// the Secret; the tests of package certs cover expiry.
func TestReplicasRenewOneCertificate(t *testing.T) {
	scheme, received := runtime.NewScheme(), &warnings{}
	groups := runtime.NewSchemeBuilder(corev1.AddToScheme, admissionv1.AddToScheme, apiextensionsv1.AddToScheme)
	must(t, groups.AddToScheme(scheme))
	withWarnings := *config
	withWarnings.WarningHandler = received
	c, err := client.New(&withWarnings, client.Options{Scheme: scheme})
	must(t, err)

	ports := sets.New[int]()
	for ports.Len() < 3 {
		ports.Insert(freePort(t))
	}
	hooks, crd := webhookPerPort(ports), widgetCRD(at("/convert"), nil)
	crd.Name, crd.Spec.Group = "widgets.certs.example.com", "certs.example.com"
	createForTest(t, c, hooks)
	createForTest(t, c, crd)
	for port := range ports {
		startReplica(t, port, certs.Options{
			Namespace:                       "default",
			Secret:                          "certificate",
			Hosts:                           []string{"127.0.0.1"},
			Lifetime:                        time.Minute,
			ValidatingWebhookConfigurations: []string{hooks.Name},
			CustomResourceDefinitions:       []string{crd.Name},
		})
	}

	// Each replica adds a warning, which shows that it was called.
	admit := func() error {
		obj := &corev1.LimitRange{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "any"}}
		err := c.Create(t.Context(), obj, client.DryRunAll)
		if answers := received.take(); err == nil && len(answers) != 3 {
			return fmt.Errorf("only these replicas were asked: %v", answers)
		}
		return err
	}
	eventually(t, "the API server trusts the replicas", admit)
	oldIssuers := issuersAt(t, ports)
	if oldIssuers.Len() != 1 {
		t.Fatalf("the replicas have certificates of %v, want one issuer", oldIssuers)
	}

	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "certificate"}}
	must(t, c.Delete(t.Context(), secret))

	eventually(t, "only a new certificate and its CA are left", func() error {
		must(t, admit())
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(hooks), hooks))
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(crd), crd))

		issuers := issuersAt(t, ports)
		bundle := string(hooks.Webhooks[0].ClientConfig.CABundle)
		switch {
		case issuers.Len() != 1 || issuers.Equal(oldIssuers):
			return fmt.Errorf("the issuers are %v, want one other than %v", issuers, oldIssuers)
		case strings.Count(bundle, "BEGIN") != 1:
			return fmt.Errorf("the CA bundle is %s, want one certificate", bundle)
		case string(crd.Spec.Conversion.Webhook.ClientConfig.CABundle) != bundle:
			return errors.New("the CRD and the webhook configuration have different CA bundles")
		}
		return nil
	})
	must(t, admit())
}

// webhookPerPort returns a configuration that sends each new LimitRange to all ports. No other test
// creates that kind.
func webhookPerPort(ports sets.Set[int]) *admissionv1.ValidatingWebhookConfiguration {
	c := &admissionv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "replicas"}}
	for port := range ports {
		c.Webhooks = append(c.Webhooks, admissionv1.ValidatingWebhook{
			Name:                    fmt.Sprintf("port%d.example.com", port),
			AdmissionReviewVersions: []string{"v1"},
			SideEffects:             new(admissionv1.SideEffectClassNone),
			ClientConfig: admissionv1.WebhookClientConfig{
				URL: new(fmt.Sprintf("https://127.0.0.1:%d/allow", port)),
			},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.Create},
				Rule: admissionv1.Rule{
					APIGroups:   []string{""},
					APIVersions: []string{"v1"},
					Resources:   []string{"limitranges"},
				},
			}},
		})
	}
	return c
}

// startReplica serves a webhook that allows everything, with its port as a warning.
func startReplica(t *testing.T, port int, o certs.Options) {
	server, err := certs.NewServer(config, webhook.Options{Host: "127.0.0.1", Port: port}, o)
	must(t, err)

	warnWithPort := func(context.Context, admission.Request) admission.Response {
		return admission.Allowed("").WithWarnings(fmt.Sprint(port))
	}
	allow := &admission.Webhook{Handler: admission.HandlerFunc(warnWithPort)}
	server.Register("/allow", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close") // each request needs a new TLS handshake
		allow.ServeHTTP(w, r)
	}))
	runInBackground(t, server)
}

// issuersAt returns the issuers of the certificates that are served on the ports.
func issuersAt(t *testing.T, ports sets.Set[int]) sets.Set[string] {
	t.Helper()
	issuers := sets.New[string]()
	for port := range ports {
		unverified := &tls.Config{InsecureSkipVerify: true} // the API server does the verification
		conn, err := tls.Dial("tcp", fmt.Sprint("127.0.0.1:", port), unverified)
		must(t, err)
		issuers.Insert(conn.ConnectionState().PeerCertificates[0].Issuer.CommonName)
		_ = conn.Close()
	}
	return issuers
}
