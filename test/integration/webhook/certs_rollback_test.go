// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"errors"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/certs"
)

// Helm 4 and make deploy roll back with a server-side apply. That can only remove the conversion
// webhook of a CRD if nobody else owns a part of it, so package certs must not own the CA bundle.
func TestCRDCanLoseItsConversionWebhook(t *testing.T) {
	t.Parallel()
	c := newClient(t)
	crd := widgetCRD(at("/convert"), nil)
	crd.TypeMeta = metav1.TypeMeta{APIVersion: "apiextensions.k8s.io/v1", Kind: "CustomResourceDefinition"}
	crd.Name, crd.Spec.Group = "widgets.rollback.example.com", "rollback.example.com"
	stored := &unstructured.Unstructured{} // the server's last response
	applyCRD := func() {
		t.Helper()
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(crd)
		must(t, err)
		stored.Object = content
		delete(stored.Object, "status")
		must(t, c.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(stored),
			client.FieldOwner("installer")))
	}
	conversionField := func(path ...string) string {
		text, _, _ := unstructured.NestedString(stored.Object,
			append([]string{"spec", "conversion"}, path...)...)
		return text
	}

	// Install a release with a conversion webhook, and let package certs add the CA.
	applyCRD()
	t.Cleanup(func() { must(t, c.Delete(context.Background(), stored)) })
	startReplica(t, freePort(t), certs.Options{
		Namespace:                 "default",
		Secret:                    "rollback",
		Hosts:                     []string{"127.0.0.1"},
		CustomResourceDefinitions: []string{crd.Name},
	})
	eventually(t, "the CRD has a CA without a manager", func() error {
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(stored), stored))
		for _, entry := range stored.GetManagedFields() {
			if entry.Manager != "installer" && entry.Subresource == "" {
				return errors.New("one manager is " + entry.Manager)
			}
		}
		if conversionField("webhook", "clientConfig", "caBundle") == "" {
			return errors.New("there is no CA")
		}
		return nil
	})

	// An upgrade keeps the CA.
	crd.Spec.Names.ShortNames = []string{"back"}
	applyCRD()
	if conversionField("webhook", "clientConfig", "caBundle") == "" {
		t.Error("the next release has removed the CA")
	}

	// A rollback to a release with one version removes the webhook.
	crd.Spec.Versions, crd.Spec.Conversion = crd.Spec.Versions[:1], nil
	applyCRD()
	expect.Equal(t, "strategy after the rollback", conversionField("strategy"), "None")
}
