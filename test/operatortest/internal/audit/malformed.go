// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"maps"
	"net/http"
	"regexp"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// malformedMessage recognizes a write that failed because the operator built a broken object. Most
// broken objects fail validation with status 422, but some fail before or after validation with 400
// or 500. Webhook denials and transient failures use those codes too, so only the message tells the
// cases apart.
var malformedMessage = regexp.MustCompile(
	`cannot be handled as a ` + // a create or an update, for example with an empty quantity
		`|unable to convert unstructured object` + // the same object in an apply
		`|failed to create typed patch object` + // an apply, for example with a duplicate port
		`|duplicate nodePort`, // a Service
)

// malformedWrites records the writes whose error matched malformedMessage, so that CheckSpecs can
// report them as invalid children.
type malformedWrites struct {
	mu       sync.Mutex
	lastSeen map[written.Rejection]time.Time
}

// note records the audit event of a write if its object was malformed.
func (m *malformedWrites) note(event Event) {
	object, status := event.ObjectRef, event.ResponseStatus
	if object.Subresource != "" {
		return // such as a status, which is no child
	}
	if status.Code != http.StatusBadRequest && status.Code != http.StatusInternalServerError {
		return
	}
	if !malformedMessage.MatchString(status.Message) {
		return
	}

	rejection := written.Rejection{
		Malformed: true,
		Resource:  schema.GroupResource{Group: object.APIGroup, Resource: object.Resource},
		Name:      types.NamespacedName{Namespace: object.Namespace, Name: object.Name},
		Causes:    status.Message,
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lastSeen == nil {
		m.lastSeen = map[written.Rejection]time.Time{}
	}
	m.lastSeen[rejection] = event.RequestReceivedTimestamp
}

// MalformedWrites returns the operator's writes that were rejected as malformed, and when each was
// last seen. For a create, the name is empty if the server could not decode the object. Writes that
// failed validation are in the written.Log instead.
func (r *Recorder) MalformedWrites() map[written.Rejection]time.Time {
	r.malformed.mu.Lock()
	defer r.malformed.mu.Unlock()
	return maps.Clone(r.malformed.lastSeen)
}
