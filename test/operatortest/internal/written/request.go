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
	// does not reveal the real kind.
	Kind schema.GroupVersionKind
}

// ignoredResources are those that even a correct operator writes after every restart, since it
// records events and writes its identity into the leader election lease.
var ignoredResources = []schema.GroupResource{
	{Group: "", Resource: "events"},
	{Group: "events.k8s.io", Resource: "events"},
	{Group: "coordination.k8s.io", Resource: "leases"},
}

// isIgnored reports whether r is for an event, a lease, or a subresource such as the status.
func (r Request) isIgnored() bool {
	return r.Subresource != "" || slices.Contains(ignoredResources, r.Resource)
}

// A storedObject is an object as the API server stored it.
type storedObject struct {
	*unstructured.Unstructured

	// onlyMetadata is true if the operator asked for a PartialObjectMetadata. The object then carries
	// its real kind, but no fields outside its metadata.
	onlyMetadata bool
}

// partialKind is the kind of a metadata-only response.
var partialKind = schema.GroupKind{Group: metav1.GroupName, Kind: "PartialObjectMetadata"}

// result returns the object in the response. It returns false if the request stored nothing or the
// object's kind is unknown.
func (r Request) result() (storedObject, bool) {
	if r.DryRun {
		return storedObject{}, false
	}

	obj := &unstructured.Unstructured{}
	if err := obj.UnmarshalJSON(r.Response); err != nil {
		return storedObject{}, false
	}

	// Only stored objects have a UID, so this rules out the Status of a failed request and the
	// response to a query such as a TokenReview.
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

// invalidFields describes each field that the response reports as invalid, as in
// "spec.ports: Required value".
func (r Request) invalidFields() []string {
	var status metav1.Status
	if err := json.Unmarshal(r.Response, &status); err != nil || status.Details == nil {
		return nil
	}

	var invalid []string
	for _, cause := range status.Details.Causes {
		// Skip denials by a ValidatingAdmissionPolicy, because the object is valid in other clusters.
		// They share the HTTP status of a failed validation, but their cause names no field.
		if cause.Field == "" {
			continue
		}
		invalid = append(invalid, cause.Field+": "+cause.Message)
	}
	return invalid
}
