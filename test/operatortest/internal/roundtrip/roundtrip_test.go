// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"
)

// schema is what controller-gen writes for thing.
const schema = `{type: object, properties: {metadata: {type: object}, spec: {type: object, properties: {
  name: {type: string}, every: {type: string}, mode: {type: string, enum: [a, b]}, fast: {type: boolean}, key: {type: string, format: byte},
  since: {type: string, format: date-time}, exactly: {type: string, format: date-time}, raw: {x-kubernetes-preserve-unknown-fields: true},
  limits: {type: object, additionalProperties: {x-kubernetes-int-or-string: true}},
  ports: {type: array, items: {type: object, properties: {port: {type: integer}, target: {x-kubernetes-int-or-string: true}}}}}}}}`

type thing struct {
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

func recode[T any](t *testing.T, from any) (to T) {
	t.Helper()
	text, err := yaml.Marshal(from)
	if err == nil {
		err = yaml.Unmarshal(text, &to)
	}
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func TestLostFieldsAreFound(t *testing.T) {
	var props apiextensionsv1.JSONSchemaProps
	if err := yaml.Unmarshal([]byte(schema), &props); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		convert      func(*thing)
		except, want []string
	}{
		"nothing":   {convert: func(*thing) {}},
		"a field":   {convert: func(o *thing) { o.Spec.Fast = false }, want: []string{"spec.fast is lost"}},
		"mixed up":  {convert: func(o *thing) { o.Spec.Name = o.Spec.Mode }, want: []string{"spec.name changed from mine to b"}},
		"in a list": {convert: func(o *thing) { o.Spec.Ports[0].Port = 0 }, want: []string{"spec.ports.port is lost"}},
		"parts":     {convert: func(o *thing) { o.Labels, o.Spec.Ports = nil, nil }, want: []string{"metadata.labels is lost", "spec.ports is lost"}},
		"excepted":  {convert: func(o *thing) { o.Spec.Name, o.Spec.Ports[0].Port = "", 0 }, except: []string{"spec.name", "spec.ports.port"}},
	} {
		sent := map[string]any{"spec": map[string]any{"name": "mine"}}
		Fill(sent, &props, c.except)
		converted := recode[thing](t, sent)
		c.convert(&converted)
		if got := Lost(sent, recode[map[string]any](t, converted)); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
