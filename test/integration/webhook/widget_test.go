// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/webhook/conversion"
)

// Widget is the custom resource of these tests. It has two versions, so that it needs a conversion
// webhook.

var widgetKind = schema.GroupKind{Group: "example.com", Kind: "Widget"}

type widgetStatus struct {
	Ready bool `json:"ready,omitempty"`
}

// WidgetV1 is the hub and the stored version.
type WidgetV1 struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              struct {
		Size   int    `json:"size,omitempty"`
		Colour string `json:"colour,omitempty"`
	} `json:"spec"`
	Status widgetStatus `json:"status,omitzero"`
}

// WidgetV2 has the size in thousandths, so that a missing conversion shows.
type WidgetV2 struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              struct {
		Millis int    `json:"millis,omitempty"`
		Colour string `json:"colour,omitempty"`
	} `json:"spec"`
	Status widgetStatus `json:"status,omitzero"`
}

// DeepCopyObject is usually generated.
func (w *WidgetV1) DeepCopyObject() runtime.Object {
	c := *w
	c.ObjectMeta = *w.ObjectMeta.DeepCopy()
	return &c
}

// DeepCopyObject is usually generated.
func (w *WidgetV2) DeepCopyObject() runtime.Object {
	c := *w
	c.ObjectMeta = *w.ObjectMeta.DeepCopy()
	return &c
}

func newScheme() *runtime.Scheme {
	s := runtime.NewScheme()
	s.AddKnownTypeWithName(widgetKind.WithVersion("v1"), &WidgetV1{})
	s.AddKnownTypeWithName(widgetKind.WithVersion("v2"), &WidgetV2{})
	for _, version := range []string{"v1", "v2"} {
		metav1.AddToGroupVersion(s, schema.GroupVersion{Group: widgetKind.Group, Version: version})
	}
	return s
}

// widgetConverter converts between spec.size of v1 and spec.millis of v2.
func widgetConverter() func(*runtime.Scheme) (conversion.Converter, error) {
	toV2 := func(_ context.Context, v1 *WidgetV1, v2 *WidgetV2) error {
		v2.ObjectMeta, v2.Status = v1.ObjectMeta, v1.Status
		v2.Spec.Colour = v1.Spec.Colour
		v2.Spec.Millis = v1.Spec.Size * 1000
		return nil
	}
	toV1 := func(_ context.Context, v2 *WidgetV2, v1 *WidgetV1) error {
		v1.ObjectMeta, v1.Status = v2.ObjectMeta, v2.Status
		v1.Spec.Colour = v2.Spec.Colour
		v1.Spec.Size = v2.Spec.Millis / 1000
		return nil
	}
	spoke := conversion.NewSpokeConverter(&WidgetV2{}, toV2, toV1)
	return conversion.NewHubSpokeConverter(&WidgetV1{}, spoke)
}

// widgetCRD returns a definition with both versions, which are converted at url.
func widgetCRD(url string, caBundle []byte) *apiextensionsv1.CustomResourceDefinition {
	anyObject := apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}
	openSchema := &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{
		Type:       "object",
		Properties: map[string]apiextensionsv1.JSONSchemaProps{"spec": anyObject, "status": anyObject},
	}}
	status := &apiextensionsv1.CustomResourceSubresources{
		Status: &apiextensionsv1.CustomResourceSubresourceStatus{},
	}
	return &apiextensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: "widgets.example.com"},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: widgetKind.Group,
			Scope: apiextensionsv1.NamespaceScoped,
			Names: apiextensionsv1.CustomResourceDefinitionNames{
				Plural:   "widgets",
				Singular: "widget",
				Kind:     widgetKind.Kind,
				ListKind: "WidgetList",
			},
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{
				{Name: "v1", Served: true, Storage: true, Schema: openSchema, Subresources: status},
				{Name: "v2", Served: true, Schema: openSchema, Subresources: status},
			},
			Conversion: &apiextensionsv1.CustomResourceConversion{
				Strategy: apiextensionsv1.WebhookConverter,
				Webhook: &apiextensionsv1.WebhookConversion{
					ClientConfig:             &apiextensionsv1.WebhookClientConfig{URL: &url, CABundle: caBundle},
					ConversionReviewVersions: []string{"v1"},
				},
			},
		},
	}
}

// newWidget returns an unstructured Widget in the default namespace.
func newWidget(version, name string, spec map[string]any) *unstructured.Unstructured {
	u := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	u.SetGroupVersionKind(widgetKind.WithVersion(version))
	u.SetNamespace("default")
	u.SetName(name)
	return u
}
