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

// hasLeft reports whether err indicates that the cache does not watch key's namespace. There is no
// need to retry the key, because events will queue it if the namespace is watched again.
func hasLeft[request comparable](key request, err error) bool {
	unwatchedErr, ok := errors.AsType[extension.UnwatchedError](err)
	if !ok {
		return false
	}

	name, ok := embedded.Find[types.NamespacedName](key)
	return ok && name.Namespace == unwatchedErr.UnwatchedNamespace()
}

// isCached reports whether the controller still watches key's object. If it does, an error that
// satisfies hasLeft must come from another cache, whose events may never queue the key.
func (c *controller[request]) isCached(ctx context.Context, key request) bool {
	name, _ := embedded.Find[types.NamespacedName](key)
	return slices.ContainsFunc(c.reconciledFeeds(ctx), func(feed extension.Feed) bool {
		version, _ := feed.Version(name)
		return version != ""
	})
}
