// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// With SkipForbiddenNamespaces, the cache goes on without a namespace in which the operator has no
// permissions, such as that of a tenant who has not created a RoleBinding yet. A read in that one
// namespace fails, but a List of all namespaces must neither fail nor wait because of it.
//
// The methods in this file tell reads what is known about an informer's access to its namespace.
// Without the option, all of them return false.
//
// The channel informer.forbidden has three states. It is nil if the option does not apply, open
// until the API server first forbids the namespace, and closed from then on.
//
// An own write is a write by the client that reads from this cache. It is unconfirmed until the
// informer's store has caught up with it.

// isSkippable reports whether SkipForbiddenNamespaces applies to the informer.
func (i *informer) isSkippable() bool { return i.forbidden != nil }

// wasEverForbidden reports whether the API server has forbidden the informer's list or watch at any
// time.
func (i *informer) wasEverForbidden() bool { return isClosed(i.forbidden) }

// isForbiddenNow reports whether the informer has no watch because the API server forbids it.
func (i *informer) isForbiddenNow() bool {
	if !i.isSkippable() {
		return false
	}
	status := i.source.Status()
	return !status.Watching && apierrors.IsForbidden(status.Err)
}

// mayBeGranted reports whether a forbidden namespace has probably got its RoleBinding. The sign is
// that the API server has accepted an own write in the namespace since it last forbade a read
// there.
//
// For example, a tenant adds the RoleBinding, and a reconciler creates a ConfigMap in the tenant's
// namespace and reads it back. The informer tries its list again only up to a minute later. Until
// then, the read must ask the API server.
func (i *informer) mayBeGranted() bool {
	if !i.isSkippable() {
		return false
	}
	hasRecentWrite := i.consistent.Unconfirmed() != 0 && i.consistent.WroteSinceRefusal()
	if !hasRecentWrite {
		return false
	}

	forbiddenFromTheStart := i.wasEverForbidden() && !isClosed(i.synced)
	return forbiddenFromTheStart || i.isForbiddenNow()
}

// isAccessInDoubt reports whether missing permissions may be why a read has failed with err. Either
// err says so, or the read relied on mayBeGranted. That is only a guess, because the permission to
// write does not imply the permission to read.
func (i *informer) isAccessInDoubt(err error) bool {
	refused := i.isSkippable() && apierrors.IsForbidden(err)
	return refused || i.mayBeGranted()
}
