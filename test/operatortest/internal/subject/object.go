// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/denial"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// Create creates a copy of the sample, the test's original object, with the given spec. The copy
// keeps the test's labels and annotations but not the operator's, which writes identifies by their
// field managers.
func (s *Subject) Create(ctx context.Context, spec any, writes written.State) error {
	sample := s.Sample.Obj

	// Start from the whole sample, because a kind may have top-level fields besides spec and status.
	obj := &unstructured.Unstructured{Object: maps.Clone(sample.Object)}
	delete(obj.Object, "metadata")
	delete(obj.Object, "status")
	obj.Object["spec"] = spec

	obj.SetNamespace(sample.GetNamespace())
	obj.SetName(sample.GetName())
	obj.SetOwnerReferences(sample.GetOwnerReferences())

	// The operator's labels and annotations may hold the ID of something that was deleted along with
	// the sample, so leave them out.
	obj.SetLabels(withoutManagedKeys(sample, "labels", writes.Managers))
	obj.SetAnnotations(withoutManagedKeys(sample, "annotations", writes.Managers))

	return s.Write(ctx, func() error { return s.Client.Create(ctx, obj) })
}

// withoutManagedKeys returns the labels or annotations of obj, without the keys that one of the
// given field managers owns. field is "labels" or "annotations".
func withoutManagedKeys(obj *unstructured.Unstructured, field string, managers map[string]bool) map[string]string {
	kept, _, _ := unstructured.NestedStringMap(obj.Object, "metadata", field)
	for _, entry := range obj.GetManagedFields() {
		if !managers[entry.Manager] || entry.Subresource != "" || entry.FieldsV1 == nil {
			continue
		}

		// The notation is {"f:metadata":{"f:labels":{"f:app":{}}}}, with only objects as values.
		var managed map[string]map[string]map[string]any
		_ = json.Unmarshal(entry.FieldsV1.GetRawBytes(), &managed)
		for key := range managed["f:metadata"]["f:"+field] {
			delete(kept, strings.TrimPrefix(key, "f:"))
		}
	}
	return kept
}

// Delete requests the deletion of obj, which is the object or a child. It does not wait.
func (s *Subject) Delete(ctx context.Context, obj *unstructured.Unstructured) error {
	// Set the propagation policy, because a Job's pods are orphaned by default.
	withDependents := client.PropagationPolicy(metav1.DeletePropagationBackground)

	return s.Write(ctx, func() error {
		err := s.Client.Delete(ctx, obj.DeepCopy(), withDependents)
		if apimeta.IsNoMatchError(err) {
			return nil // its CRD was a child too, and deleting the CRD removed obj
		}
		return denial.IgnoreGone(err)
	})
}

// RemoveFinalizers lets the API server finish the deletion of obj.
func (s *Subject) RemoveFinalizers(ctx context.Context, obj *unstructured.Unstructured) error {
	patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))
	return s.Write(ctx, func() error {
		err := s.Client.Patch(ctx, obj.DeepCopy(), patch)
		return denial.IgnoreGone(err)
	})
}

// Write runs request once the operator's webhooks are available. If the API server rejects the
// request, the error wraps ErrRejected. If the cause is a panic in a webhook, Write returns the
// panic instead.
func (s *Subject) Write(ctx context.Context, request func() error) error {
	err := s.Running.WithOperator(request)
	if _, isResponse := errors.AsType[*apierrors.StatusError](err); !isResponse {
		return err // nil, or a failure such as a broken connection
	}

	// A panic in a webhook also arrives as a rejection. If this could be one, poll a few times, and
	// Pause will return the panic. One poll would find it in the metrics, but the log line with its
	// location can take longer to arrive.
	if apierrors.IsInternalError(err) || strings.Contains(err.Error(), "panic") {
		if pauseErr := s.Pause(ctx, ShortWait, err.Error()); pauseErr != nil {
			return pauseErr
		}
	}
	return fmt.Errorf("%w: %w", ErrRejected, err)
}
