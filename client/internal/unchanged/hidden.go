// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unchanged

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// hidesNewTime reports whether an apply may have changed nothing only because it came in the same second as an earlier write.
// The server renews the time in managedFields if it has to rewrite a value, and those times have whole seconds.
func hidesNewTime(w *Write, obj metav1.Object) bool {
	return w.isApply() && slices.ContainsFunc(obj.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Time != nil && w.Began.Sub(entry.Time.Time) < time.Second
	})
}

// mayHideValues reports whether the object may show other values than the server has. The Go type of a custom resource is not the
// server's: it can leave out a false, or turn 60s into 1m0s. Then only an apply that was sent before is known to be in place.
func mayHideValues(w *Write, obj metav1.Object) bool {
	return apiutil.FormOf(obj) != apiutil.Unstructured && !apiutil.SpeaksProtobuf(w.Kind)
}

// hidesEmptyField reports whether a custom resource may be stored with an empty map or list in its metadata, such as
// "labels: {}". No reader sees that, but the next write removes it. The only sign is that the field still has an owner.
func hidesEmptyField(w *Write, obj metav1.Object) bool {
	if apiutil.SpeaksProtobuf(w.Kind) {
		return false
	}
	sizes := map[string]int{
		"f:labels": len(obj.GetLabels()), "f:annotations": len(obj.GetAnnotations()),
		"f:finalizers": len(obj.GetFinalizers()), "f:ownerReferences": len(obj.GetOwnerReferences()),
	}
	for _, entry := range obj.GetManagedFields() {
		var owned struct {
			Metadata map[string]struct{} `json:"f:metadata"`
		}
		if entry.FieldsV1 == nil || utiljson.Unmarshal(entry.FieldsV1.GetRawBytes(), &owned) != nil {
			return true
		}
		for field := range owned.Metadata {
			if size, listed := sizes[field]; listed && size == 0 {
				return true
			}
		}
	}
	return false
}
