// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unchanged

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/kubejson"
)

// The client skips a write if the cached object shows that it would change nothing. This file
// detects three cases in which the object hides something, so that a write looks like a no-op but
// may not be one.

// hidesNewTime reports whether the apply w may have left obj unchanged only by lucky timing.
//
// Whenever the server has to rewrite a value, it updates the timestamp in managedFields. That
// timestamp has one-second resolution, so within a second of an earlier write, the update is
// invisible. The same apply could change the object a second later.
func hidesNewTime(w *Write, obj metav1.Object) bool {
	return w.isApply() && slices.ContainsFunc(obj.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Time != nil && w.Began.Sub(entry.Time.Time) < time.Second
	})
}

// mayHideValues reports whether the values in obj may differ from those on the server. This can
// happen with a typed custom resource, because the server does not use the Go type, which can omit
// a false value or turn 60s into 1m0s. Comparing an apply with a typed custom resource is therefore
// reliable only if the same apply was sent before.
func mayHideValues(w *Write, obj metav1.Object) bool {
	return apiutil.FormOf(obj) != apiutil.Unstructured && !apiutil.SpeaksProtobuf(w.Kind)
}

// hidesEmptyField reports whether obj is a custom resource that may be stored with an empty map or
// list in its metadata, such as "labels: {}". Readers never see that field, but the next write
// removes it, and so changes the object. The only sign of the field is that managedFields still
// lists it.
func hidesEmptyField(w *Write, obj metav1.Object) bool {
	if apiutil.SpeaksProtobuf(w.Kind) {
		return false // not a custom resource
	}

	sizes := map[string]int{
		"f:labels":          len(obj.GetLabels()),
		"f:annotations":     len(obj.GetAnnotations()),
		"f:finalizers":      len(obj.GetFinalizers()),
		"f:ownerReferences": len(obj.GetOwnerReferences()),
	}
	for _, entry := range obj.GetManagedFields() {
		var fieldSet struct {
			Metadata map[string]struct{} `json:"f:metadata"`
		}
		if entry.FieldsV1 == nil || kubejson.Unmarshal(entry.FieldsV1.GetRawBytes(), &fieldSet) != nil {
			return true // an unreadable entry could list anything
		}
		for field := range fieldSet.Metadata {
			if size, listed := sizes[field]; listed && size == 0 {
				return true
			}
		}
	}
	return false
}
