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

// storedObject returns the object in the response. It returns false if the request has stored
// nothing.
func (r Request) storedObject() (*unstructured.Unstructured, bool) {
	if r.DryRun {
		return nil, false
	}

	obj := &unstructured.Unstructured{}
	if err := obj.UnmarshalJSON(r.Response); err != nil {
		return nil, false
	}

	// Only a stored object has a UID. The Status of a failed request has none, and neither has the
	// answer to a question such as a TokenReview.
	if obj.GetUID() == "" {
		return nil, false
	}
	return obj, true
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
