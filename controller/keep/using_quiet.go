// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/reads"
)

// A quietClient changes the finalizers of a used object without making TrackReads reconcile all its
// users. Use it only with client.AddFinalizer and client.RemoveFinalizer, whose patches change nothing
// else, and apply only to the version of the object that they are given.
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
