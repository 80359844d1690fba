// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/extension"
)

// readObserver returns the observer of the reads with a context, or nil. A client without a cache has none.
func (c *client) readObserver(ctx context.Context) extension.ReadObserver {
	if c.informers == nil || ctx == nil {
		return nil
	}
	observer, _ := ctx.Value(extension.ReadObserverKey{}).(extension.ReadObserver)
	return observer
}

func (c *client) observedGet(ctx context.Context, observer extension.ReadObserver, live bool, key ObjectKey, obj Object, opts []GetOption) error {
	kind, err := c.GroupVersionKindFor(obj)
	if err != nil {
		return err
	}
	read := extension.Read{Cache: c.informers, Kind: kind, Into: obj, Live: live, Key: key}
	return observer.ObserveRead(ctx, read, func() error { return c.get(ctx, live, key, obj, opts) })
}

func (c *client) observedList(ctx context.Context, observer extension.ReadObserver, live bool, list ObjectList, opts []ListOption) error {
	kind, err := c.GroupVersionKindFor(list)
	if err != nil {
		return err
	}
	o := new(ListOptions).ApplyOptions(opts)
	read := extension.Read{
		Cache: c.informers, Kind: apiutil.ItemKind(kind), Into: list, Live: live, Key: ObjectKey{Namespace: o.Namespace},
		IsList: true, Labels: o.LabelSelector, Fields: o.FieldSelector,
	}
	return observer.ObserveRead(ctx, read, func() error { return c.list(ctx, live, list, opts) })
}
