// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// An Unreadable is the placeholder for an object that does not fit its Go type or makes the
// transform fail. Storing a placeholder lets the informer carry on with the other objects of the
// kind.
type Unreadable struct {
	metav1.PartialObjectMetadata
	// Err is what reads of the object return.
	Err error
	// TransformFailed is true if the transform caused the error.
	TransformFailed bool
	// Partial holds as much of the object as is available. Handlers must be told of a deletion even if
	// the object is unreadable, and they receive Partial if they have never seen a readable version.
	Partial runtime.Object

	outdated atomic.Bool
}

// Outdate marks the placeholder as about to be replaced. It is called after a relist, before the
// store receives the new list.
func (u *Unreadable) Outdate() { u.outdated.Store(true) }

// GetResourceVersion returns the object's resourceVersion, or "" after Outdate. Clearing it matters
// because the new list may contain a readable form of the object with the same version, and
// client-go treats an update between equal versions as a resync, which not every handler receives.
func (u *Unreadable) GetResourceVersion() string {
	if u.outdated.Load() {
		return ""
	}
	return u.ResourceVersion
}

// DeepCopyObject returns the placeholder itself.
func (u *Unreadable) DeepCopyObject() runtime.Object { return u }

// Hides reports whether stored is a placeholder for an object that cannot be read in the given
// form. An object that merely does not fit its Go type can still be read as metadata.
func Hides(stored any, form apiutil.Form) bool {
	u, unreadable := stored.(*Unreadable)
	return unreadable && (form != apiutil.Metadata || u.TransformFailed)
}
