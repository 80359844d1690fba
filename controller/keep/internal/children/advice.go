// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/keep/internal/applied"
	"github.com/wherry-dev/wherry/internal/reads"
)

// adviseOnUncachedRead is called when the client reads children from the API server. It logs, once for
// each controller, that this costs requests in every reconcile, and which option avoids them. If the
// client has no cache at all, it reports that changes to the children cannot be tracked.
func adviseOnUncachedRead(ctx context.Context, kind schema.GroupKind, reason reads.Bypass) {
	memory := applied.From(ctx).Memory
	switch {
	case reason == reads.NoCache:
		reads.ReportUntracked(ctx, kind)
	case memory == nil:
		// Apply was called outside a controller, so there are no further reconciles.
	case reason == reads.DisabledKind:
		memory.WarnOnceOfKind(kind, func() {
			log.FromContext(ctx).Info("Each child of this kind causes API requests in every reconcile, because the kind is in DisableFor",
				"kind", kind.Kind,
				"remedy", "if there are many, remove the kind from DisableFor, and limit its cache with a selector in ByObject")
		})
	default:
		memory.WarnOnce(applied.UncachedUnstructured, func() {
			log.FromContext(ctx).Info("Unstructured objects cause API requests in every reconcile, because the client does not cache them",
				"remedy", "in the manager's options, set Client: client.Options{Cache: &client.CacheOptions{Unstructured: true}}")
		})
	}
}
