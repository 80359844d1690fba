// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"bytes"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// kindBehindMetadata returns the real kind of an object that the operator wrote through
// PartialObjectMetadata. The response to that write does not show the kind, so it has to be looked
// up from the event's resource, such as secrets.
//
// For other responses it usually returns the zero value. They already include their kind, and a
// lookup can cost a request to the API server.
func (r *Recorder) kindBehindMetadata(event Event, mapper meta.RESTMapper) schema.GroupVersionKind {
	if !bytes.Contains(event.ResponseObject, []byte(`"PartialObjectMetadata"`)) {
		return schema.GroupVersionKind{}
	}

	object := event.ObjectRef
	resource := schema.GroupVersionResource{Group: object.APIGroup, Version: object.APIVersion, Resource: object.Resource}
	kind, err := mapper.KindFor(resource)
	if err != nil {
		// For example, the resource's CRD may have been deleted since the write.
		_, _ = fmt.Fprintf(r.log, "CheckRestart and CheckSpecs will not see a write to %s %s: %v\n", object.Resource, object.Name, err)
		return schema.GroupVersionKind{}
	}
	return kind
}
