// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"io"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// A Recorder turns the audit events of the operator's writes into entries of a written.Log, from
// which CheckRestart and CheckSpecs learn what the operator changed.
type Recorder struct {
	writes    *written.Log
	log       io.Writer
	malformed malformedWrites
}

// NewRecorder returns a Recorder that adds to writes, and prints warnings to log. If writes is nil,
// it records nothing.
func NewRecorder(writes *written.Log, log io.Writer) *Recorder {
	return &Recorder{writes: writes, log: log}
}

// Note records event if it is a write.
func (r *Recorder) Note(event Event, mapper meta.RESTMapper) {
	if r.writes == nil || !event.IsWrite() {
		return
	}
	r.malformed.note(event)

	object := event.ObjectRef
	r.writes.Add(written.Request{
		Resource:    schema.GroupResource{Group: object.APIGroup, Resource: object.Resource},
		Subresource: object.Subresource,
		Name:        types.NamespacedName{Namespace: object.Namespace, Name: object.Name},
		Manager:     event.FieldManager(),
		DryRun:      event.IsDryRun(),
		At:          event.RequestReceivedTimestamp,
		Code:        event.ResponseStatus.Code,
		Response:    event.ResponseObject,
		Kind:        r.kindBehindMetadata(event, mapper),
	})
}
