// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Machine is a kind of an aggregated API server. Like an internal type, it has no kind in its JSON.
type Machine struct {
	metav1.TypeMeta   `json:"-"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              machineState `json:"spec"`
	Status            machineState `json:"status"`
}

type machineState struct {
	Power string `json:"power,omitempty"`
}

func (m *Machine) DeepCopyObject() runtime.Object {
	copied := *m
	m.DeepCopyInto(&copied.ObjectMeta)
	return &copied
}

var machineKind = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Machine"}

// builderWithMachine returns a builder, and the one Machine that it holds.
func builderWithMachine() (*fake.ClientBuilder, *Machine) {
	machine := &Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "m"}}
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(machineKind, machine)
	builder := fake.NewClientBuilder().WithScheme(scheme).WithObjects(machine).WithStatusSubresource(machine)
	return builder, machine
}

// An unstructured result must have its kind, even if the JSON of the stored type lacks it.
func TestUnstructuredReadsHaveTheirKind(t *testing.T) {
	builder, machine := builderWithMachine()
	c := builder.Build()

	obj := &unstructured.Unstructured{}
	obj.SetGroupVersionKind(machineKind)
	expect.ErrorIs(t, "Get", c.Get(t.Context(), client.ObjectKeyFromObject(machine), obj), nil)
	expect.Equal(t, "kind of the object", obj.GroupVersionKind(), machineKind)

	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(apiutil.ListKind(machineKind))
	expect.ErrorIs(t, "List", c.List(t.Context(), list), nil)
	if len(list.Items) != 1 {
		t.Fatalf("got the items %v, want one", list.Items)
	}
	expect.Equal(t, "kind of the item", list.Items[0].GroupVersionKind(), machineKind)
}

// The fake client cannot know what a custom subresource writes. As in controller-runtime, an Update
// writes the status, and a Patch writes everything else.
func TestEachWriteOfAnAggregatedSubresource(t *testing.T) {
	tests := map[string]struct {
		write                func(client.SubResourceClient, *Machine) error
		wantSpec, wantStatus string
		wantSubresource      string // in managedFields
	}{
		"Update": {
			write: func(power client.SubResourceClient, m *Machine) error {
				return power.Update(t.Context(), m, client.FieldOwner("me"))
			},
			wantSpec: "", wantStatus: "on", wantSubresource: "status",
		},
		"Patch": {
			write: func(power client.SubResourceClient, m *Machine) error {
				return power.Patch(t.Context(), m, client.Merge, client.FieldOwner("me"))
			},
			wantSpec: "on", wantStatus: "", wantSubresource: "",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			builder, machine := builderWithMachine()
			c := builder.WithReturnManagedFields().Build()
			machine.Spec.Power, machine.Status.Power = "on", "on"

			if err := test.write(c.SubResource("power"), machine); err != nil {
				t.Fatal(err)
			}

			expect.Equal(t, "spec.power", machine.Spec.Power, test.wantSpec)
			expect.Equal(t, "status.power", machine.Status.Power, test.wantStatus)
			var subresources []string
			for _, entry := range machine.ManagedFields {
				if entry.Manager == "me" {
					subresources = append(subresources, entry.Subresource)
				}
			}
			expect.Equal(t, "subresources in managedFields", subresources, []string{test.wantSubresource})
		})
	}
}
