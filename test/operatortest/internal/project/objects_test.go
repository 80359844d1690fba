// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A kind gets the conversion webhook of its own CRD, and not that of a CRD with a similar name.
func TestCRDConversion(t *testing.T) {
	crd := func(group, kind, conversion string) *unstructured.Unstructured {
		text := fmt.Sprintf("{kind: CustomResourceDefinition, spec: {group: %s, names: {kind: %s}, %s}}", group, kind, conversion)
		object := &unstructured.Unstructured{}
		harness.Must(t, yaml.Unmarshal([]byte(text), &object.Object))
		return object
	}
	webhookAt := func(path string) string {
		return "conversion: {strategy: Webhook, webhook: {clientConfig: {service: {path: " + path + "}}}}"
	}
	p := &Project{Objects: []*unstructured.Unstructured{
		crd("a.example.com", "Box", webhookAt("/a")),
		crd("b.example.com", "Box", webhookAt("/b")),
		crd("b.example.com", "Bag", ""),
	}}

	for _, c := range []struct{ name, kind, wantPath string }{
		{name: "the first CRD", kind: "Box.a.example.com", wantPath: "/a"},
		{name: "the same kind in another group", kind: "Box.b.example.com", wantPath: "/b"},
		{name: "no conversion", kind: "Bag.b.example.com"},
		{name: "no CRD", kind: "Bag.a.example.com"},
	} {
		webhook := p.CRDConversion(schema.ParseGroupKind(c.kind)).Webhook

		var path string
		if webhook != nil {
			path = *webhook.ClientConfig.Service.Path
		}
		expect.Equal(t, c.name+": path of the webhook", path, c.wantPath)
	}
}
