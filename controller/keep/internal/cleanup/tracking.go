// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/internal/reads"
)

// A controller with TrackReads reconciles a user whenever an object that it has read changes. This file
// adds such a trigger where one would be missing, and suppresses it for our own finalizers.

// reconcileWhenUsedChanges makes a controller with TrackReads reconcile the user again when d.used
// changes. TrackReads ignores the reads of cleanUpAndRelease, because they bypass the cache.
func (d *dependency) reconcileWhenUsedChanges(ctx context.Context) {
	if key := client.ObjectKeyFromObject(d.used); isValidName(key.Name) {
		_ = d.client.Get(ctx, key, live.Blank(d.used, d.usedKind, key)) // the cleanup is retried in any case
	}
}

// addFinalizerQuietly adds a finalizer to a used object without triggering a reconcile of its users.
func addFinalizerQuietly(ctx context.Context, c client.Client, used client.Object, finalizer string) error {
	return client.AddFinalizer(ctx, quietClient{c}, nil, used, finalizer)
}

// removeFinalizerQuietly is the reverse of addFinalizerQuietly.
func removeFinalizerQuietly(ctx context.Context, c client.Client, used client.Object, finalizer string) error {
	return client.RemoveFinalizer(ctx, quietClient{c}, nil, used, finalizer)
}

// A quietClient hides its patches from TrackReads. Use it only with client.AddFinalizer and
// client.RemoveFinalizer, whose patches change nothing else, and apply only to the version of the
// object that they are given.
type quietClient struct{ client.Client }

func (c quietClient) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	written := ""
	end := reads.BeginQuietWrite(ctx, obj.GetUID(), obj.GetResourceVersion())
	defer func() { end(written) }()

	err := c.Client.Patch(ctx, obj, patch, opts...)
	if err == nil {
		written = obj.GetResourceVersion()
	}
	return err
}
