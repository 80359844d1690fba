// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// widgetSchema is what controller-gen generates for widget.
const widgetSchema = `
type: object
properties:
  metadata: {type: object}
  spec:
    type: object
    properties:
      name: {type: string}
      every: {type: string}
      mode: {type: string, enum: [a, b]}
      fast: {type: boolean}
      key: {type: string, format: byte}
      since: {type: string, format: date-time}
      exactly: {type: string, format: date-time}
      raw: {x-kubernetes-preserve-unknown-fields: true}
      limits: {type: object, additionalProperties: {x-kubernetes-int-or-string: true}}
      ports:
        type: array
        items:
          type: object
          properties: {port: {type: integer}, target: {x-kubernetes-int-or-string: true}}`

// widget is an API type with many types of fields. Each must accept the value that Fill generates.
type widget struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Name    string               `json:"name,omitempty"`
		Every   metav1.Duration      `json:"every"`
		Mode    string               `json:"mode,omitempty"`
		Fast    bool                 `json:"fast,omitempty"`
		Key     []byte               `json:"key,omitempty"`
		Since   metav1.Time          `json:"since"`
		Exactly metav1.MicroTime     `json:"exactly"`
		Raw     apiextensionsv1.JSON `json:"raw"`
		Limits  corev1.ResourceList  `json:"limits,omitempty"`
		Ports   []struct {
			Port   int32              `json:"port,omitempty"`
			Target intstr.IntOrString `json:"target"`
		} `json:"ports,omitempty"`
	} `json:"spec"`
}

// recode converts a value to a T by serializing it.
func recode[T any](t *testing.T, from any) (to T) {
	t.Helper()
	text, err := yaml.Marshal(from)
	harness.Must(t, err)
	harness.Must(t, yaml.Unmarshal(text, &to))
	return to
}

// Fill sets every field of an object, so that Lost notices whatever a conversion drops or changes.
func TestLostFieldsAreFound(t *testing.T) {
	var schema apiextensionsv1.JSONSchemaProps
	harness.Must(t, yaml.Unmarshal([]byte(widgetSchema), &schema))
	tests := map[string]struct {
		convert   func(*widget)
		mayBeLost []string
		want      []string
	}{
		"lossless": {convert: func(*widget) {}},
		"drops a field": {
			convert: func(w *widget) { w.Spec.Fast = false },
			want:    []string{"spec.fast is lost"},
		},
		"mixes up two fields": {
			convert: func(w *widget) { w.Spec.Name = w.Spec.Mode },
			want:    []string{"spec.name changed from mine to b"},
		},
		"drops a field of a list item": {
			convert: func(w *widget) { w.Spec.Ports[0].Port = 0 },
			want:    []string{"spec.ports.port is lost"},
		},
		"drops a map and a list": {
			convert: func(w *widget) { w.Labels, w.Spec.Ports = nil, nil },
			want:    []string{"metadata.labels is lost", "spec.ports is lost"},
		},
		"drops only what it may": {
			convert:   func(w *widget) { w.Spec.Name, w.Spec.Ports[0].Port = "", 0 },
			mayBeLost: []string{"spec.name", "spec.ports.port"},
		},
	}
	for name, tc := range tests {
		sent := map[string]any{"spec": map[string]any{"name": "mine"}}
		Fill(sent, &schema, tc.mayBeLost)

		typed := recode[widget](t, sent)
		tc.convert(&typed)
		received := recode[map[string]any](t, typed)

		expect.Equal(t, name, Lost(sent, received), tc.want)
	}
}
