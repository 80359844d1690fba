// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllerutil

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// CreateOrPatch compares the status separately from the rest of an object. It must not remove the
// status from an unstructured object in doing so, neither in the caller's copy nor on the server.
func TestCreateOrPatchKeepsTheStatusOfUnstructured(t *testing.T) {
	const oldReplicas, newReplicas = 1, 2
	cases := map[string]struct {
		setReplicasIn      []string
		wantResult         OperationResult
		wantRequests       []string
		wantStatusReplicas int64
	}{
		"no change": {wantResult: OperationResultNone, wantStatusReplicas: oldReplicas},
		"spec changes": {
			setReplicasIn:      []string{"spec"},
			wantResult:         OperationResultUpdated,
			wantRequests:       []string{"patch"},
			wantStatusReplicas: oldReplicas,
		},
		"status changes": {
			setReplicasIn:      []string{"status"},
			wantResult:         OperationResultUpdatedStatusOnly,
			wantRequests:       []string{"patch status"},
			wantStatusReplicas: newReplicas,
		},
		"both change": {
			setReplicasIn:      []string{"spec", "status"},
			wantResult:         OperationResultUpdatedStatus,
			wantRequests:       []string{"patch", "patch status"},
			wantStatusReplicas: newReplicas,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			existing := newReplicaSet("web")
			existing.Status.Replicas = oldReplicas
			var requests []string
			c := newClient(t, &requests, existing)
			obj := newUnstructuredReplicaSet("web")

			result, err := CreateOrPatch(t.Context(), c, obj, func() error {
				for _, field := range tc.setReplicasIn {
					must(t, unstructured.SetNestedField(obj.Object, int64(newReplicas), field, "replicas"))
				}
				return nil
			})

			expect.ErrorIs(t, "CreateOrPatch", err, nil)
			expect.Equal(t, "result", result, tc.wantResult)
			expect.Equal(t, "requests", requests, tc.wantRequests)

			stored := newUnstructuredReplicaSet("web")
			must(t, c.Get(t.Context(), client.ObjectKeyFromObject(obj), stored))
			statusReplicas, _, _ := unstructured.NestedInt64(stored.Object, "status", "replicas")
			expect.Equal(t, "stored status.replicas", statusReplicas, tc.wantStatusReplicas)
			expect.Equal(t, "the caller's object", obj, stored)
		})
	}
}

// The status patch contains only the caller's changes. A field that another client sets between the
// read and the patch survives, while a field that the caller has removed is gone.
func TestCreateOrPatchKeepsTheStatusOfOthers(t *testing.T) {
	typed, untyped := newReplicaSet("web"), newUnstructuredReplicaSet("web")
	cases := map[string]struct {
		obj           client.Object
		replaceStatus func()
	}{
		"typed": {
			obj:           typed,
			replaceStatus: func() { typed.Status = appsv1.ReplicaSetStatus{Replicas: 2} },
		},
		"unstructured": {
			obj:           untyped,
			replaceStatus: func() { untyped.Object["status"] = map[string]any{"replicas": int64(2)} },
		},
	}
	concurrentPatch := client.RawPatch(types.MergePatchType, []byte(`{"status":{"observedGeneration":7}}`))
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			stored := newReplicaSet("web")
			stored.Status.FullyLabeledReplicas = 1 // replaceStatus removes this
			var requests []string
			c := newClient(t, &requests, stored)

			result, err := CreateOrPatch(t.Context(), c, tc.obj, func() error {
				// The label causes a first patch, whose response has the other client's field.
				tc.obj.SetLabels(map[string]string{"app": "web"})
				tc.replaceStatus()
				return c.Status().Patch(t.Context(), stored, concurrentPatch)
			})

			must(t, err)
			expect.Equal(t, "result", result, OperationResultUpdatedStatus)
			must(t, c.Get(t.Context(), client.ObjectKeyFromObject(stored), stored))
			wantStatus := appsv1.ReplicaSetStatus{Replicas: 2, ObservedGeneration: 7}
			expect.Equal(t, "stored status", stored.Status, wantStatus)
		})
	}
}

// newUnstructuredReplicaSet names the same object as newReplicaSet.
func newUnstructuredReplicaSet(name string) *unstructured.Unstructured {
	obj := &unstructured.Unstructured{}
	obj.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))
	obj.SetNamespace("default")
	obj.SetName(name)
	return obj
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
