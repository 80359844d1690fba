// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// Programs may assert these interfaces on a Cache.
var (
	_ client.WriteGate  = (*informerCache)(nil)
	_ client.KindReader = (*informerCache)(nil)
)

// Begin makes reads wait for a write. It never rejects the write.
//
// Deprecated: use client.WriteObserver.
func (c *informerCache) Begin(ctx context.Context, write client.Write) (context.Context, func(client.Outcome), error) {
	return ctx, c.ObserveWrite(write), nil
}

// OfKind returns the cache itself, which can read every kind.
//
// Deprecated: read from the cache itself.
func (c *informerCache) OfKind(schema.GroupVersionKind, apiutil.Form) client.Reader { return c }
