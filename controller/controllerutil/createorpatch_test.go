// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllerutil

import (
	"reflect"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

func TestCreateOrPatchKeepsTheStatusOfUnstructured(t *testing.T) {
	for _, c := range []struct {
		changed []string // the parts whose replicas become 2
		result  OperationResult
		verbs   string
		status  int64
	}{
		{nil, OperationResultNone, "", 1},
		{[]string{"spec"}, OperationResultUpdated, "patch", 1},
		{[]string{"status"}, OperationResultUpdatedStatusOnly, "patch status", 2},
		{[]string{"spec", "status"}, OperationResultUpdatedStatus, "patch,patch status", 2},
	} {
		var verbs []string
		there := set("a", "web", "")
		there.Status.Replicas = 1
		cl := newClient(t, &verbs, there)
		obj := &unstructured.Unstructured{}
		obj.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))
		obj.SetNamespace("a")
		obj.SetName("web")
		stored := obj.DeepCopy()
		result, err := CreateOrPatch(t.Context(), cl, obj, func() error {
			for _, part := range c.changed {
				if err := unstructured.SetNestedField(obj.Object, int64(2), part, "replicas"); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil || result != c.result || strings.Join(verbs, ",") != c.verbs {
			t.Errorf("%v: %s, %v after %q, want %s after %q", c.changed, result, err, verbs, c.result, c.verbs)
		}
		if err := cl.Get(t.Context(), client.ObjectKeyFromObject(obj), stored); err != nil {
			t.Fatal(err)
		}
		if status, _, _ := unstructured.NestedInt64(stored.Object, "status", "replicas"); status != c.status {
			t.Errorf("%v: the stored status has %d replicas, want %d", c.changed, status, c.status)
		}
		if !reflect.DeepEqual(obj, stored) {
			t.Errorf("%v: the caller has %v, stored is %v", c.changed, obj, stored)
		}
	}
}

func TestCreateOrPatchKeepsTheStatusOfOthers(t *testing.T) {
	plain := &unstructured.Unstructured{}
	plain.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))
	plain.SetNamespace("a")
	plain.SetName("web")
	typed := set("a", "web", "")
	for obj, setStatus := range map[client.Object]func(){
		plain: func() { plain.Object["status"] = map[string]any{"replicas": int64(2)} },
		typed: func() { typed.Status = appsv1.ReplicaSetStatus{Replicas: 2} },
	} {
		there := set("a", "web", "")
		there.Status.FullyLabeledReplicas = 1
		cl := newClient(t, new([]string), there)
		result, err := CreateOrPatch(t.Context(), cl, obj, func() error {
			obj.SetLabels(map[string]string{"l": "1"})
			setStatus()
			return cl.Status().Patch(t.Context(), there, client.RawPatch(types.MergePatchType, []byte(`{"status":{"observedGeneration":7}}`)))
		})
		if err != nil || result != OperationResultUpdatedStatus {
			t.Fatalf("%T: %s, %v", obj, result, err)
		}
		if err := cl.Get(t.Context(), client.ObjectKeyFromObject(there), there); err != nil {
			t.Fatal(err)
		}
		if want := (appsv1.ReplicaSetStatus{Replicas: 2, ObservedGeneration: 7}); !reflect.DeepEqual(there.Status, want) {
			t.Errorf("%T: the status is %+v, want %+v", obj, there.Status, want)
		}
	}
}
