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
	"github.com/wherry-dev/wherry/webhook/certs"
)

// Helm 4 and make deploy go back to an earlier release with a server-side apply.
func TestCRDCanLoseItsConversionWebhook(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := client.New(config, client.Options{})
	check(err)
	crd := widgetCRD(at("/convert"), nil)
	crd.TypeMeta = metav1.TypeMeta{APIVersion: "apiextensions.k8s.io/v1", Kind: "CustomResourceDefinition"}
	crd.Name, crd.Spec.Group = "widgets.rollback.example.com", "rollback.example.com"
	live := &unstructured.Unstructured{}
	apply := func() {
		t.Helper()
		live.Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(crd)
		check(err)
		delete(live.Object, "status")
		check(c.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(live), client.FieldOwner("installer")))
	}
	conversion := func(path ...string) string {
		text, _, _ := unstructured.NestedString(live.Object, append([]string{"spec", "conversion"}, path...)...)
		return text
	}
	apply()
	t.Cleanup(func() { check(c.Delete(context.Background(), live)) })
	startReplica(t, freePort(t), certs.Options{
		Namespace: "default", Secret: "rollback", Hosts: []string{"127.0.0.1"}, CustomResourceDefinitions: []string{crd.Name},
	})
	eventually(t, "the CRD has a CA without a manager", func() error {
		check(c.Get(t.Context(), client.ObjectKeyFromObject(live), live))
		for _, entry := range live.GetManagedFields() {
			if entry.Manager != "installer" && entry.Subresource == "" {
				return errors.New("one manager is " + entry.Manager)
			}
		}
		if conversion("webhook", "clientConfig", "caBundle") == "" {
			return errors.New("there is no CA")
		}
		return nil
	})

	crd.Spec.Names.ShortNames = []string{"back"}
	apply()
	if conversion("webhook", "clientConfig", "caBundle") == "" {
		t.Error("the next release has removed the CA")
	}

	crd.Spec.Versions, crd.Spec.Conversion = crd.Spec.Versions[:1], nil
	apply()
	if got := conversion("strategy"); got != "None" {
		t.Errorf("the earlier release has the strategy %q, want None", got)
	}
}
