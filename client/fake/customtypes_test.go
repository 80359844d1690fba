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
	"github.com/wherry-dev/wherry/internal/expect"
)

// protoMessage has unexported fields, like a type that protoc generates.
type protoMessage struct {
	state     protoState
	sizeCache int32
	Host      string `json:"host,omitempty"`
	Port      int32  `json:"port,omitempty"`
}

// protoState makes a message incomparable, as protobuf's MessageState does.
type protoState struct{ _ [0]func() }

// encodedMessage also encodes itself, like the types of Istio.
type encodedMessage protoMessage

func (m *encodedMessage) MarshalJSON() ([]byte, error) { return json.Marshal((*protoMessage)(m)) }

func (m *encodedMessage) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, (*protoMessage)(m))
}

// route is a custom resource whose spec and status are such messages.
type route[M protoMessage | encodedMessage] struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              M `json:"spec"`
	Status            M `json:"status"`
}

func (r *route[M]) DeepCopyObject() runtime.Object {
	copied := *r
	copied.ObjectMeta = *r.DeepCopy()
	return &copied
}

// Kubernetes' field manager reads Go types by reflection, which panics at an unexported field.
// Server-side apply must work for such types all the same.
func TestApplyToATypeWithUnexportedFields(t *testing.T) {
	gvk := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Route"}
	routeTypes := map[string]client.Object{
		"plain":       &route[protoMessage]{Spec: protoMessage{state: protoState{}, sizeCache: 1}},
		"MarshalJSON": &route[encodedMessage]{Spec: encodedMessage{sizeCache: 1}},
	}
	builders := map[string]func() *ClientBuilder{
		"default":            NewClientBuilder,
		"WithTypeConverters": schemalessBuilder,
	}
	for typeName, routeType := range routeTypes {
		for builderName, newBuilder := range builders {
			t.Run(typeName+"/"+builderName, func(t *testing.T) {
				s := runtime.NewScheme()
				s.AddKnownTypeWithName(gvk, routeType)
				c := newBuilder().WithScheme(s).WithStatusSubresource(routeType).WithReturnManagedFields().Build()

				checkFieldManagement(t, c, routeType.DeepCopyObject().(client.Object))
			})
		}
	}
}

// checkFieldManagement writes the Route a/x in each way that uses the field manager.
func checkFieldManagement(t *testing.T, c client.Client, typedRoute client.Object) {
	const kind = "example.com/v1 Route"
	ctx := t.Context()
	typedRoute.SetNamespace("a")
	typedRoute.SetName("x")

	must(t, c.Apply(ctx, applyConfig(kind, "spec: {host: one}"), ownerMe))
	expect.Equal(t, "spec after an Apply that creates", storedJSON(t, c, kind, "spec"), `{"host":"one"}`)

	must(t, c.Patch(ctx, typedRoute, mergePatch(`{"spec":{"port":80}}`), ownerYou))
	err := c.Apply(ctx, applyConfig(kind, "spec: {port: 81}"), ownerMe)
	failsWith(t, "Apply of another manager's field", err, metav1.StatusReasonConflict)

	must(t, c.Apply(ctx, applyConfig(kind, "spec: {}"), ownerMe))
	expect.Equal(t, "spec after an Apply without the host", storedJSON(t, c, kind, "spec"), `{"port":80}`)

	must(t, c.Status().Apply(ctx, applyConfig(kind, "status: {host: two}"), ownerMe))
	expect.Equal(t, "status after an Apply", storedJSON(t, c, kind, "status"), `{"host":"two"}`)

	// Create the Route again from the typed object, which has got port 80 from the Patch.
	must(t, c.Delete(ctx, typedRoute))
	typedRoute.SetResourceVersion("")
	must(t, c.Create(ctx, typedRoute, ownerYou))
	must(t, c.Apply(ctx, applyConfig(kind, "spec: {host: three}"), ownerMe, client.ForceOwnership))
	expect.Equal(t, "spec after a forced Apply", storedJSON(t, c, kind, "spec"), `{"host":"three","port":80}`)
}
