// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// This file decides what an informer does when its kind disappears from the API server. A list or
// watch fails with NotFound in two cases, which look the same:
//
//   - The kind's CRD was deleted, and its objects with it.
//   - The CRD has stopped serving this API version, and its objects still exist.
//
// Emptying the store sends a delete event for each object, so in the second case an event handler
// might clean up after objects that still exist. NotFound is therefore an ordinary failure unless
// the program expects the kind to disappear: either it has declared the kind optional, or a
// controller watches the kind only because a reconcile has read it (TrackReads).
//
// meansKindRemoved decides whether a NotFound error is expected rather than a failure. If it is
// expected, mayEmptyStore decides whether the handlers may also receive the delete events. Both
// depend on three counts of event handlers:
//
//   - trackingHandlers are those of TrackReads.
//   - otherHandlers are all the rest.
//   - requiringHandlers are those among otherHandlers that do not treat the kind as optional.

// meansKindRemoved reports whether err, from a list or watch, is taken to mean that the kind has
// been removed from the server.
func (s *Source) meansKindRemoved(err error) bool {
	if !apierrors.IsNotFound(err) {
		return false
	}
	if s.config.IsOptional(s.gvk) {
		return true
	}
	if s.trackingHandlers.Load() <= 0 {
		return false
	}

	// A TrackReads handler expects the kind to disappear. Any other handlers can't be misled by delete
	// events if the store is already empty, as it is after a CRD was deleted.
	return s.otherHandlers.Load() == 0 || s.isStoreEmpty()
}

// markRemoved makes IsRemoved true until a watch works again, and logs that once.
func (s *Source) markRemoved() {
	if wasRemoved := s.removed.Swap(true); !wasRemoved {
		s.health.log.Info("An optional kind was uninstalled, will resume watching when it is reinstalled")
	}
}

// mayEmptyStore reports whether the store of a removed kind can be emptied without sending a delete
// event to a handler that requires the kind. Even an optional kind can have such a handler.
func (s *Source) mayEmptyStore() bool {
	return s.requiringHandlers.Load() == 0 || s.isStoreEmpty()
}

func (s *Source) isStoreEmpty() bool { return len(s.store.Keys()) == 0 }

// kindNotFound returns the error with which the server would refuse a watch of a removed kind.
func (s *Source) kindNotFound() error {
	resource := schema.GroupResource{Group: s.gvk.Group, Resource: s.resource}
	return apierrors.NewGenericServerResponse(http.StatusNotFound, "watch", resource, "", "", 0, false)
}
