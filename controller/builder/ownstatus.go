// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"github.com/wherry-dev/wherry/controller/internal/ownstatus"
	"github.com/wherry-dev/wherry/controller/predicate"
)

// ignoreOwnStatus is the type of IgnoreOwnStatus.
type ignoreOwnStatus struct{}

// IgnoreOwnStatus is a For option that prevents an object from being reconciled again merely
// because this controller wrote its status with keep.Status or keep.SaveStatus. This saves one
// reconcile per write, and stops the write from cutting a backoff or a RequeueAfter short.
//
// Every other change still triggers a reconcile, including status writes by someone else and those
// that the reconciler makes directly with the client.
//
// Don't use this option if the reconciler advances from phase to phase by writing the status and
// returning.
var IgnoreOwnStatus = ignoreOwnStatus{}

// ApplyToFor implements ForOption.
func (ignoreOwnStatus) ApplyToFor(opts *ForInput) {
	opts.ownStatus = ownstatus.New()
	opts.predicates = append([]predicate.Predicate{opts.ownStatus}, opts.predicates...)
}
