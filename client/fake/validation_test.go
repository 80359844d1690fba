// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Strict field validation uses the kind's Go type as its schema. A kind without one accepts all.
func TestStrictUpdateRejectsOnlyFieldsThatAGoTypeLacks(t *testing.T) {
	const strict = client.FieldValidation("Strict")
	tests := map[string]struct {
		obj  *unstructured.Unstructured
		want metav1.StatusReason
	}{
		"unknown field": {obj: manifest(podKind, "unknown: 1"), want: metav1.StatusReasonBadRequest},
		"known field":   {obj: manifest(podKind, "spec: {nodeName: node}"), want: noError},
		"no Go type":    {obj: manifest(customKind, "unknown: 1"), want: noError},
	}
	for name, test := range tests {
		c := NewClientBuilder().WithObjects(test.obj).WithStatusSubresource(test.obj).Build()

		updateErr := c.Update(t.Context(), test.obj, strict)
		statusErr := c.Status().Update(t.Context(), test.obj, strict)

		failsWith(t, name+": Update", updateErr, test.want)
		failsWith(t, name+": Status().Update", statusErr, test.want)
	}
}

// Depending on the kind, a name must be a DNS label, a DNS subdomain or merely a path segment.
func TestValidNamesOfEachKind(t *testing.T) {
	const label, subdomain, pathSegment, neverValid = "a", "a.b", "a:b", "a%b"
	tests := []struct {
		kind       string
		validNames []string
	}{
		{kind: "v1 Service", validNames: []string{label}},
		{kind: "v1 Namespace", validNames: []string{label}},
		{kind: "v1 ServiceAccount", validNames: []string{label, subdomain}},
		{kind: "v1 Secret", validNames: []string{label, subdomain}},
		{kind: "rbac.authorization.k8s.io/v1 Role", validNames: []string{label, subdomain, pathSegment}},
	}
	c := NewClientBuilder().WithServerBehaviour(Validation).Build()
	for _, test := range tests {
		for _, name := range []string{label, subdomain, pathSegment, neverValid} {
			obj := emptyManifest(test.kind)
			obj.SetName(name)

			err := c.Create(t.Context(), obj)

			if slices.Contains(test.validNames, name) {
				expect.ErrorIs(t, test.kind+" "+name, err, nil)
			} else {
				failsWith(t, test.kind+" "+name, err, metav1.StatusReasonInvalid)
			}
		}
		expect.Equal(t, "stored "+test.kind, listNames(t, c, test.kind), strings.Join(test.validNames, " "))
	}
}

func TestMetadataIsNotValidatedByDefault(t *testing.T) {
	c := NewFakeClient()
	invalid := manifest("v1 Secret", "metadata: {name: Bad_Name, labels: {bad label: x}}")

	must(t, c.Create(t.Context(), invalid))
	must(t, c.Update(t.Context(), invalid))
}
