// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"sync"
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

// Every request passes all three replicas, over a new connection. The test starts the renewal by deleting the Secret; the
// tests of package certs wait for it.
func TestReplicasRenewOneCertificate(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	scheme, received := runtime.NewScheme(), &warnings{}
	groups := runtime.NewSchemeBuilder(corev1.AddToScheme, admissionv1.AddToScheme, apiextensionsv1.AddToScheme)
	must(groups.AddToScheme(scheme))
	warned := *config
	warned.WarningHandler = received
	c, err := client.New(&warned, client.Options{Scheme: scheme})
	must(err)
	ports := sets.New[int]()
	for ports.Len() < 3 {
		ports.Insert(freePort(t))
	}
	hooks, crd := hooksAt(ports), widgetCRD(at("/convert"), nil)
	crd.Name, crd.Spec.Group = "widgets.certs.example.com", "certs.example.com"
	for _, obj := range []client.Object{hooks, crd} {
		must(c.Create(t.Context(), obj))
		t.Cleanup(func() { must(c.Delete(context.Background(), obj)) })
	}
	for port := range ports {
		startReplica(t, port, certs.Options{Namespace: "default", Secret: "certificate", Hosts: []string{"127.0.0.1"}, Lifetime: time.Minute,
			ValidatingWebhookConfigurations: []string{hooks.Name}, CustomResourceDefinitions: []string{crd.Name}})
	}
	admit := func() error {
		err := c.Create(t.Context(), &corev1.LimitRange{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "any"}}, client.DryRunAll)
		if answers := received.take(); err == nil && len(answers) != 3 {
			return fmt.Errorf("only these replicas were asked: %v", answers)
		}
		return err
	}
	eventually(t, "the API server trusts the replicas", admit)
	first := issuersAt(t, ports)
	if first.Len() != 1 {
		t.Fatalf("the replicas have certificates of %v", first)
	}

	must(c.Delete(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "certificate"}}))
	eventually(t, "only a new certificate and its CA are left", func() error {
		must(admit())
		must(c.Get(t.Context(), client.ObjectKeyFromObject(hooks), hooks))
		must(c.Get(t.Context(), client.ObjectKeyFromObject(crd), crd))
		now, cas := issuersAt(t, ports), string(hooks.Webhooks[0].ClientConfig.CABundle)
		if now.Len() != 1 || now.Equal(first) || strings.Count(cas, "BEGIN") != 1 || string(crd.Spec.Conversion.Webhook.ClientConfig.CABundle) != cas {
			return fmt.Errorf("issuers %v, at first %v, CAs %s", now, first, cas)
		}
		return nil
	})
	must(admit())
}

func hooksAt(ports sets.Set[int]) *admissionv1.ValidatingWebhookConfiguration {
	c := &admissionv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "replicas"}}
	for port := range ports {
		c.Webhooks = append(c.Webhooks, admissionv1.ValidatingWebhook{
			Name: fmt.Sprintf("port%d.example.com", port), AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionv1.SideEffectClassNone),
			ClientConfig: admissionv1.WebhookClientConfig{URL: new(fmt.Sprintf("https://127.0.0.1:%d/allow", port))},
			Rules: []admissionv1.RuleWithOperations{{Operations: []admissionv1.OperationType{admissionv1.Create},
				Rule: admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"limitranges"}}}},
		})
	}
	return c
}

// startReplica serves a webhook that allows everything, with its port as a warning.
func startReplica(t *testing.T, port int, o certs.Options) {
	server, err := certs.NewServer(config, webhook.Options{Host: "127.0.0.1", Port: port}, o)
	if err != nil {
		t.Fatal(err)
	}
	allow := &admission.Webhook{Handler: admission.HandlerFunc(func(context.Context, admission.Request) admission.Response {
		return admission.Allowed("").WithWarnings(fmt.Sprint(port))
	})}
	server.Register("/allow", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		allow.ServeHTTP(w, r)
	}))
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := server.Start(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func issuersAt(t *testing.T, ports sets.Set[int]) sets.Set[string] {
	t.Helper()
	issuers := sets.New[string]()
	for port := range ports {
		conn, err := tls.Dial("tcp", fmt.Sprint("127.0.0.1:", port), &tls.Config{InsecureSkipVerify: true}) // the API server verifies
		if err != nil {
			t.Fatal(err)
		}
		issuers.Insert(conn.ConnectionState().PeerCertificates[0].Issuer.CommonName)
		_ = conn.Close()
	}
	return issuers
}
