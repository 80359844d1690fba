// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package written

import (
	"encoding/json"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// A Request is a create, update or patch by the operator, with the API server's response.
type Request struct {
	Resource    schema.GroupResource
	Subresource string // such as "status", or empty for the object itself
	Name        types.NamespacedName
	Manager     string // the operator's name in the object's managedFields
	DryRun      bool
	At          time.Time // when the API server received the request

	Code     int    // the HTTP status of the response
	Response []byte // the body of the response, in JSON

	// Kind is the kind of Resource. It is needed only if Response is a PartialObjectMetadata, which
	// does not say what it is the metadata of.
	Kind schema.GroupVersionKind
}

// ignoredResources are written anew by every process of a correct operator: it records events, and
// it writes its identity into the lease for leader election.
var ignoredResources = []schema.GroupResource{
	{Group: "", Resource: "events"},
	{Group: "events.k8s.io", Resource: "events"},
	{Group: "coordination.k8s.io", Resource: "leases"},
}

// isIgnored reports whether r is for an event, a lease, or a subresource such as the status.
func (r Request) isIgnored() bool {
	return r.Subresource != "" || slices.Contains(ignoredResources, r.Resource)
}

// A storedObject is an object as the API server has stored it.
type storedObject struct {
	*unstructured.Unstructured

	// onlyMetadata is true if the operator has asked for a PartialObjectMetadata. The object then
	// has its real kind, but lacks all fields outside its metadata.
	onlyMetadata bool
}

// partialKind is the kind of a response that has only the metadata of an object.
var partialKind = schema.GroupKind{Group: metav1.GroupName, Kind: "PartialObjectMetadata"}

// result returns the object in the response. It returns false if the request has stored nothing, or
// if the object's kind is unknown.
func (r Request) result() (storedObject, bool) {
	if r.DryRun {
		return storedObject{}, false
	}

	obj := &unstructured.Unstructured{}
	if err := obj.UnmarshalJSON(r.Response); err != nil {
		return storedObject{}, false
	}

	// Only a stored object has a UID. The Status of a failed request has none, and neither has the
	// answer to a question such as a TokenReview.
	if obj.GetUID() == "" {
		return storedObject{}, false
	}

	if obj.GroupVersionKind().GroupKind() != partialKind {
		return storedObject{Unstructured: obj}, true
	}
	if r.Kind.Empty() {
		return storedObject{}, false
	}
	obj.SetGroupVersionKind(r.Kind)
	return storedObject{Unstructured: obj, onlyMetadata: true}, true
}

// invalidFields returns a text for each field that the response calls invalid, such as
// "spec.ports: Required value".
func (r Request) invalidFields() []string {
	var status metav1.Status
	if err := json.Unmarshal(r.Response, &status); err != nil || status.Details == nil {
		return nil
	}

	var invalid []string
	for _, cause := range status.Details.Causes {
		// The denial of a ValidatingAdmissionPolicy has the same HTTP status as a failed
		// validation, but its cause names no field. Such an object is valid in other clusters.
		if cause.Field == "" {
			continue
		}
		invalid = append(invalid, cause.Field+": "+cause.Message)
	}
	return invalid
}
