// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"github.com/wherry-dev/wherry/controller/internal/ownstatus"
	"github.com/wherry-dev/wherry/controller/predicate"
)

// ignoreOwnStatus is the type of IgnoreOwnStatus.
type ignoreOwnStatus struct{}

// IgnoreOwnStatus is an option for For. With it, an object is not reconciled again merely because
// this controller has written its status with keep.Status or keep.SaveStatus. That saves a
// reconcile for each write, and keeps the write from cutting short a backoff or a RequeueAfter.
//
// Every other change still starts a reconcile. That includes a status write by somebody else, and
// one that the reconciler makes directly with the client.
//
// Leave the option out if the reconciler moves from phase to phase by writing the status and
// returning.
var IgnoreOwnStatus = ignoreOwnStatus{}

// ApplyToFor implements ForOption.
func (ignoreOwnStatus) ApplyToFor(opts *ForInput) {
	opts.ownStatus = ownstatus.New()
	opts.predicates = append([]predicate.Predicate{opts.ownStatus}, opts.predicates...)
}
