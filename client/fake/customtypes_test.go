// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"encoding/json"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
)

// protoMessage has unexported fields, like a type that protoc generates.
type protoMessage struct {
	state     struct{ _ [0]func() }
	sizeCache int32
	Host      string `json:"host,omitempty"`
	Port      int32  `json:"port,omitempty"`
}

// encodedMessage also encodes itself, like the types of Istio.
type encodedMessage protoMessage

func (m *encodedMessage) MarshalJSON() ([]byte, error) { return json.Marshal((*protoMessage)(m)) }
func (m *encodedMessage) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, (*protoMessage)(m))
}

type route[M protoMessage | encodedMessage] struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              M `json:"spec"`
	Status            M `json:"status"`
}

func (r *route[M]) DeepCopyObject() runtime.Object {
	c := *r
	c.ObjectMeta = *r.DeepCopy()
	return &c
}

func TestApplyToATypeWithUnexportedFields(t *testing.T) {
	models := map[string]client.Object{
		"plain":       &route[protoMessage]{Spec: protoMessage{state: struct{ _ [0]func() }{}, sizeCache: 1}},
		"MarshalJSON": &route[encodedMessage]{Spec: encodedMessage{sizeCache: 1}},
	}
	builders := map[string]func() *ClientBuilder{"default": NewClientBuilder, "WithTypeConverters": schemaless}

	for modelName, model := range models {
		for builderName, builder := range builders {
			t.Run(modelName+"/"+builderName, func(t *testing.T) {
				scheme := runtime.NewScheme()
				scheme.AddKnownTypeWithName(schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Route"}, model)
				c := builder().WithScheme(scheme).WithStatusSubresource(model).WithReturnManagedFields().Build()

				checkApplies(t, c, model.DeepCopyObject().(client.Object))
			})
		}
	}
}

// checkApplies writes the Route a/x in each way that uses the field manager. obj has its Go type.
func checkApplies(t *testing.T, c client.Client, obj client.Object) {
	const kind = "example.com/v1 Route"
	ctx := t.Context()
	obj.SetNamespace("a")
	obj.SetName("x")

	must(t, c.Apply(ctx, configuration(kind, "spec: {host: one}"), me))
	equal(t, "spec after an apply that creates", storedAt(t, c, kind, "spec"), `{"host":"one"}`)

	must(t, c.Patch(ctx, obj, mergePatch(`{"spec":{"port":80}}`), you))
	failsWith(t, "apply of another manager's field", c.Apply(ctx, configuration(kind, "spec: {port: 81}"), me), metav1.StatusReasonConflict)

	must(t, c.Apply(ctx, configuration(kind, "spec: {}"), me))
	equal(t, "spec after an apply that removes a field", storedAt(t, c, kind, "spec"), `{"port":80}`)

	must(t, c.Status().Apply(ctx, configuration(kind, "status: {host: two}"), me))
	equal(t, "status after an apply", storedAt(t, c, kind, "status"), `{"host":"two"}`)

	must(t, c.Delete(ctx, obj))
	obj.SetResourceVersion("")
	must(t, c.Create(ctx, obj, you))
	must(t, c.Apply(ctx, configuration(kind, "spec: {host: three}"), me, client.ForceOwnership))
	equal(t, "spec after a create and an apply", storedAt(t, c, kind, "spec"), `{"host":"three","port":80}`)
}
