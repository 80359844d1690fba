// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// Unreadable takes the place of an object that does not fit its Go type or makes the transform fail, so that the others of its
// kind go on.
type Unreadable struct {
	metav1.PartialObjectMetadata
	// Err is what reads of the object return.
	Err error
	// TransformFailed says that the transform is the cause.
	TransformFailed bool
	// Partial has the kind's Go type. It is for a deletion, which handlers must get even then.
	Partial runtime.Object

	outdated atomic.Bool
}

// Outdate is called when the kind was listed again, before the store gets that list.
func (u *Unreadable) Outdate() { u.outdated.Store(true) }

// GetResourceVersion is empty once a new list may bring the same version in readable form. client-go would take that for a
// resync, which not every handler gets.
func (u *Unreadable) GetResourceVersion() string {
	if u.outdated.Load() {
		return ""
	}
	return u.ResourceVersion
}

// DeepCopyObject returns the placeholder itself.
func (u *Unreadable) DeepCopyObject() runtime.Object { return u }

// Hides reports whether a stored object cannot be read in a form. The metadata of one that does not fit its Go type can.
func Hides(stored any, form apiutil.Form) bool {
	u, unreadable := stored.(*Unreadable)
	return unreadable && (form != apiutil.Metadata || u.TransformFailed)
}
