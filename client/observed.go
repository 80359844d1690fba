// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
)

// getForController handles the instructions that a controller or package keep has attached to the
// context of a Get. live says that the client does not read obj from its cache.
//
// If done is true, getForController has performed the Get, and err is its result. Otherwise the
// caller must still perform it.
func (c *client) getForController(ctx context.Context, live bool, key ObjectKey, obj Object, opts []GetOption) (done bool, err error) {
	// keep wants the server's copy of the object. Such a read is not tracked.
	if reads.GrantLive(ctx) {
		return true, c.getFromServer(ctx, key, obj, opts)
	}

	// keep reads this child object in every reconcile, which costs a request each time.
	if live && reads.AreRepeated(ctx) {
		c.typedClient.sender.repeated.adviseOnChild(ctx, c, obj)
	}

	// keep wants to know whether the result is complete, because a cache's transform may remove
	// fields.
	if whole := reads.WholeOf(ctx); whole != nil && (live || c.cachesWhole(key, obj)) {
		whole.Confirm()
	}

	// The controller wants to record the read, for example for TrackReads.
	if observer := c.readObserver(ctx); observer != nil {
		return true, c.observedGet(ctx, observer, live, key, obj, opts)
	}
	return false, nil
}

// listForController is like getForController, but for a List.
func (c *client) listForController(ctx context.Context, live bool, list ObjectList, opts []ListOption) (done bool, err error) {
	observer := c.readObserver(ctx)
	read := func() error { return c.observedList(ctx, observer, live, list, opts) }

	switch {
	case reads.GrantLive(ctx):
		return true, c.listFromServer(ctx, list, opts)
	case reads.AreRepeated(ctx):
		return true, c.typedClient.sender.repeated.list(ctx, c, list, read)
	case observer != nil:
		return true, read()
	}
	return false, nil
}

// cachesWhole reports whether the cache is known to store obj without a transform.
func (c *client) cachesWhole(key ObjectKey, obj Object) bool {
	kind, err := c.GroupVersionKindFor(obj)
	return err == nil && c.informers != nil &&
		c.informers.KeepsWhole(kind, apiutil.FormOf(obj) == apiutil.Unstructured, key.Namespace)
}

// readObserver returns the ReadObserver in ctx, or nil. It always returns nil for a client without
// an informer cache.
func (c *client) readObserver(ctx context.Context) extension.ReadObserver {
	if c.informers == nil || ctx == nil {
		return nil
	}
	observer, _ := ctx.Value(extension.ReadObserverKey{}).(extension.ReadObserver)
	return observer
}

// observedGet performs a Get through observer.
func (c *client) observedGet(
	ctx context.Context, observer extension.ReadObserver, live bool, key ObjectKey, obj Object, opts []GetOption,
) error {
	kind, err := c.GroupVersionKindFor(obj)
	if err != nil {
		return err
	}

	read := extension.Read{Cache: c.informers, Kind: kind, Into: obj, Live: live, Key: key}
	return observer.ObserveRead(ctx, read, func() error {
		if live {
			return c.getFromServer(ctx, key, obj, opts)
		}
		return c.cache.Get(ctx, key, obj, opts...)
	})
}

// observedList performs a List through observer, or directly if observer is nil.
func (c *client) observedList(ctx context.Context, observer extension.ReadObserver, live bool, list ObjectList, opts []ListOption) error {
	if observer == nil {
		return c.list(ctx, live, list, opts)
	}

	kind, err := c.GroupVersionKindFor(list)
	if err != nil {
		return err
	}

	o := new(ListOptions).ApplyOptions(opts)
	read := extension.Read{
		Cache:  c.informers,
		Kind:   apiutil.ItemKind(kind),
		Into:   list,
		Live:   live,
		Key:    ObjectKey{Namespace: o.Namespace},
		IsList: true,
		Labels: o.LabelSelector,
		Fields: o.FieldSelector,
	}
	return observer.ObserveRead(ctx, read, func() error { return c.list(ctx, live, list, opts) })
}

func (c *client) list(ctx context.Context, live bool, list ObjectList, opts []ListOption) error {
	if live {
		return c.listFromServer(ctx, list, opts)
	}
	return c.cache.List(ctx, list, opts...)
}
