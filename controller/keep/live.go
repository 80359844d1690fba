// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/reads"
)

// readLive fills obj, which has only a kind and a name, from the server.
func readLive(ctx context.Context, c client.Client, obj client.Object) error {
	var live reads.Live
	err := c.Get(live.Into(ctx), client.ObjectKeyFromObject(obj), obj)
	if live.Granted() && !apierrors.IsForbidden(err) {
		return err
	}
	// The answer may be from somebody else's cache, or the role lacks "get". A dry run of an empty patch passes every cache.
	return c.Patch(ctx, obj, client.RawPatch(types.MergePatchType, []byte("{}")), client.DryRunAll)
}
