// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/record"
)

// EventRecorder records events.k8s.io/v1 events of one controller. Its methods do not block and are safe for
// concurrent use. They do not change the objects, and do not use them after they return.
type EventRecorder interface {
	// Eventf records an event about the object regarding. related is a second object, or nil. eventtype is
	// Normal or Warning. reason is why the event happened and action what the controller did; both are a single
	// UpperCamelCase word of at most 128 characters. note is a description for people, formatted with args, of
	// at most 1 KiB.
	//
	// As long as regarding is unchanged, events that differ only in their note count as repeats,
	// and only the first note is kept. To keep them apart, give each cause its own reason or pass
	// a related object.
	Eventf(regarding, related runtime.Object, eventtype, reason, action, note string, args ...any)

	// AnnotatedEventf is Eventf with annotations on the event.
	AnnotatedEventf(regarding, related runtime.Object, annotations map[string]string, eventtype, reason, action, note string, args ...any)
}

// Provider returns event recorders.
type Provider interface {
	// GetEventRecorder returns a recorder for events.k8s.io/v1 events. name is the reporting controller.
	GetEventRecorder(name string) EventRecorder

	// GetEventRecorderFor returns a recorder for core/v1 events.
	//
	// Deprecated: use GetEventRecorder. Its events also have an action.
	GetEventRecorderFor(name string) record.EventRecorder
}
