// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// With SkipForbiddenNamespaces, the cache skips namespaces in which the operator has no
// permissions, for example because the tenant has not created a RoleBinding yet. A read in a
// skipped namespace fails, but a List across all namespaces must neither fail nor block because of
// that namespace.
//
// The methods in this file tell reads what is known about an informer's access to its namespace.
// Without the option, all of them return false.
//
// The informer.forbidden channel is nil if the option does not apply. Otherwise it stays open until
// the API server first forbids the namespace, and is closed from then on.
//
// An own write is a write by the client that reads from this cache.

// isSkippable reports whether SkipForbiddenNamespaces applies to the informer.
func (i *informer) isSkippable() bool { return i.forbidden != nil }

// wasEverForbidden reports whether the API server has ever forbidden the informer's list or watch.
func (i *informer) wasEverForbidden() bool { return isClosed(i.forbidden) }

// isForbiddenNow reports whether the informer has no watch because the API server forbids it.
func (i *informer) isForbiddenNow() bool {
	if !i.isSkippable() {
		return false
	}
	status := i.source.Status()
	return !status.Watching && apierrors.IsForbidden(status.Err)
}

// mayBeGranted reports whether the operator has probably gained access to a forbidden namespace.
// The evidence is that the API server has accepted an own write there since it last forbade a read.
//
// For example, a tenant adds the RoleBinding, and a reconciler creates a ConfigMap in the tenant's
// namespace and reads it back. The informer may take up to a minute to retry its list, so until
// then the read must go to the API server.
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

// isAccessInDoubt reports whether a read may have failed with err because the operator lacks
// permissions in the namespace. That is the case if err is Forbidden. It is also the case whenever
// mayBeGranted is true, because that is only a guess: permission to write does not imply permission
// to read.
func (i *informer) isAccessInDoubt(err error) bool {
	refused := i.isSkippable() && apierrors.IsForbidden(err)
	return refused || i.mayBeGranted()
}
