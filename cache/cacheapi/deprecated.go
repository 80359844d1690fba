// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cacheapi

import toolscache "k8s.io/client-go/tools/cache"

// InlineHandler is an event handler that can promise not to block and not to call user code.
//
// Deprecated: The promise has no effect: a cache calls all handlers in the same way. Use a
// ResourceEventHandler.
type InlineHandler interface {
	toolscache.ResourceEventHandler
	// Inline reports whether the handler makes that promise.
	Inline() bool
}
