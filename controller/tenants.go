// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
)

// ByNamespace is an Options.FairBy function that treats each namespace as a tenant.
func ByNamespace(req reconcile.Request) string { return req.Namespace }

// hasLeft reports whether err means that key's namespace has left the cache, that is, the cache
// does not watch it. The controller need not retry the key, because events will queue it if the
// namespace is watched again.
func hasLeft[request comparable](key request, err error) bool {
	unwatchedErr, ok := errors.AsType[extension.UnwatchedError](err)
	if !ok {
		return false
	}

	name, ok := embedded.Find[types.NamespacedName](key)
	return ok && name.Namespace == unwatchedErr.UnwatchedNamespace()
}

// isCached reports whether key's object is still in the cache that the controller watches. It
// double-checks hasLeft: if the object is still there, the error must have come from a different
// cache, so we can't count on an event to queue the key again.
func (c *controller[request]) isCached(ctx context.Context, key request) bool {
	name, _ := embedded.Find[types.NamespacedName](key)
	return slices.ContainsFunc(c.reconciledFeeds(ctx), func(feed extension.Feed) bool {
		version, _ := feed.Version(name)
		return version != ""
	})
}
