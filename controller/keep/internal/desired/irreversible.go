// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
)

// This file handles two changes to a child that the server does not let an apply take back: a PVC's
// raised request, and what a queue manager has added to a Job that has since started. Because the child
// still does what the operator wants, an update leaves them in place instead of being refused.

var (
	requestedStorage = []string{"spec", "resources", "requests", "storage"}
	storageCapacity  = []string{"status", "capacity", "storage"}
)

// quantityAt returns the quantity at path in an object as decoded JSON, or zero.
func quantityAt(object any, path []string) *resource.Quantity {
	quantity, _ := resource.ParseQuantity(fmt.Sprint(jsontree.At(object, path...)))
	return &quantity
}

// FitsInto reports whether the volume of pvc has at least the size that the manifest asks for.
func (m *Manifest) FitsInto(pvc client.Object) bool {
	stored, err := jsontree.Of(pvc)
	wanted := quantityAt(m.Object, requestedStorage)
	return err == nil && !wanted.IsZero() && quantityAt(stored, storageCapacity).Cmp(*wanted) >= 0
}

// keepRaisedRequest lets a user give up an expansion by asking for the size that the volume has.
// Kubernetes lowers a request only to more than that, so body gets the stored request.
func keepRaisedRequest(body *unstructured.Unstructured, stored jsontree.Object) error {
	capacity := quantityAt(stored, storageCapacity)
	isSetBack := !capacity.IsZero() && quantityAt(body.Object, requestedStorage).Cmp(*capacity) == 0
	if !isSetBack || quantityAt(stored, requestedStorage).Cmp(*capacity) <= 0 {
		return nil
	}
	return unstructured.SetNestedField(body.Object, jsontree.At(stored, requestedStorage...), requestedStorage...)
}

// schedulingFields are the parts of a Job's pod template that others may extend while the Job is
// suspended, and that an apply replaces as a whole.
var schedulingFields = [][]string{
	{"spec", "template", "spec", "tolerations"},
	{"spec", "template", "spec", "nodeSelector"},
}

// setsScheduling reports whether the manifest of a Job has one of schedulingFields.
func (m *Manifest) setsScheduling() bool {
	return slices.ContainsFunc(schedulingFields, func(path []string) bool { return jsontree.At(m.Object, path...) != nil })
}

// keepAddedScheduling removes from body each of schedulingFields that somebody else has taken over and
// that still has all the wanted entries, provided that the Job has started. stored is current as decoded
// JSON.
func keepAddedScheduling(body *unstructured.Unstructured, current client.Object, stored jsontree.Object, fieldOwner string) {
	hasStarted := jsontree.At(stored, "spec", "suspend") != true || jsontree.At(stored, "status", "startTime") != nil

	// With the Replace rule, the hash also reveals that the operator has dropped an entry.
	hash := body.GetAnnotations()[names.AppliedAnnotation]
	wantsTheSame := hash == "" || hash == current.GetAnnotations()[names.AppliedAnnotation]
	if !hasStarted || !wantsTheSame {
		return
	}

	for _, path := range schedulingFields {
		hasWanted := jsontree.Contains(jsontree.At(stored, path...), jsontree.At(body.Object, path...))
		if hasWanted && belongsToOthers(fieldOwner, current, path) {
			unstructured.RemoveNestedField(body.Object, path...)
		}
	}
}
