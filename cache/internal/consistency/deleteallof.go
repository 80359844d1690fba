// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"net/http"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

// This file makes reads reflect a DeleteAllOf, the only write that changes many objects. As for any
// write, we record facts: statements about the API server that later reads must agree with (see
// writes.go).
//
// If the request succeeds, its response lists the objects as they were before the deletion, and we
// record one fact for each. If it fails, it may still have deleted some objects, so we record a
// single fact that covers all of them. The Claim field says what a fact asserts:
//
//   - Deleting: the object has changed since the listed version, and is now gone or terminating.
//   - Written: the store must show exactly the fact's object, or none if the fact has none.
//   - Unknown: any selected object may have changed.
//
// A fact is also marked Unclear if even an up-to-date store may disagree with it, for example
// because another client has recreated a deleted object. A List then checks with the API server,
// instead of only waiting for the watch.

// recordDeleteAllOf records what a finished DeleteAllOf did, or may have done.
func (w *ownWrite) recordDeleteAllOf() {
	objects, ok := w.deletedObjects()
	if !ok {
		w.recordWithoutVersion(w.unknownDeletions())
		return
	}
	for n := range objects {
		w.recordDeletionOf(&objects[n])
	}
}

// deletedObjects returns the objects that the response lists. ok is false if the request failed or
// the response is not a list.
func (w *ownWrite) deletedObjects() (objects []metav1.PartialObjectMetadata, ok bool) {
	if w.outcome.Err != nil {
		return nil, false
	}

	var response metav1.PartialObjectMetadataList
	if err := utiljson.Unmarshal(w.outcome.Body, &response); err != nil {
		return nil, false
	}
	return response.Items, strings.HasSuffix(response.Kind, "List")
}

// recordDeletionOf records that obj, an item of the response, is now gone or terminating.
func (w *ownWrite) recordDeletionOf(obj *metav1.PartialObjectMetadata) {
	selection := ownwrites.One(obj.Namespace, obj.Name)
	if w.visibility(obj) == listwatch.Hidden {
		// Even if the object is still terminating, the cache's selectors keep it out of the store.
		w.recordWithoutVersion(goneFact(selection))
		return
	}

	fact := &ownwrites.Fact{
		Selection: selection,
		Objects:   map[string]ownwrites.Object{selection.Key(): w.summarize(obj)},
		Unclear:   true, // another client may create the object again
	}
	if waitsOnlyForFinalizers(obj) {
		// The object was already terminating, so the request was a no-op and the response is current.
		fact.Claim = ownwrites.Written
		w.recordAt(fact, obj.ResourceVersion)
		return
	}
	fact.Claim = ownwrites.Deleting
	w.recordWithoutVersion(fact)
}

// waitsOnlyForFinalizers reports whether obj is terminating and has finalizers but no grace period.
// Deleting it again is then a no-op, whereas a grace period could still be shortened.
func waitsOnlyForFinalizers(obj *metav1.PartialObjectMetadata) bool {
	return ownwrites.Lingers(obj) && ptr.Deref(obj.DeletionGracePeriodSeconds, 0) == 0
}

// unknownDeletions returns the fact for a DeleteAllOf that may have deleted any number of the
// objects that it selects.
func (w *ownWrite) unknownDeletions() *ownwrites.Fact {
	selection := ownwrites.Selection{Namespace: w.request.Namespace}

	// Limit the fact to the request's label selector where possible, which makes it cheaper for reads
	// to check. That matters because a rejected request may be repeated on every reconcile. The price
	// is that we overlook an object that another client has only just given those labels.
	if w.mayNarrowByLabels() {
		selection.Labels = ownwrites.ValidLabels(w.request.List.LabelSelector)
	}
	return factAboutSet(selection, ownwrites.Unknown)
}

// mayNarrowByLabels reports whether the fact about a failed DeleteAllOf may be limited to the
// request's label selector.
func (w *ownWrite) mayNarrowByLabels() bool {
	// A lost response or a timeout is not a rejection, since the server may still be deleting.
	rejected := w.outcome.StatusCode != 0 && w.outcome.StatusCode != http.StatusGatewayTimeout
	hasSelector := w.request.List != nil && w.request.List.LabelSelector != nil
	if !rejected || !hasSelector {
		return false
	}

	// If the cache's transform changes labels, the selector may match different objects in the store
	// than on the server.
	return !w.reader.source.Status().ChangesLabels
}
