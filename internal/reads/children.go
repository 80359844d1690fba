// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import "context"

type childrenKey struct{}

// OfChildren returns a context for the reads of package keep, which a controller repeats in each reconcile.
func OfChildren(ctx context.Context) context.Context {
	return context.WithValue(ctx, childrenKey{}, true)
}

// AreOfChildren reports whether ctx is from OfChildren.
func AreOfChildren(ctx context.Context) bool { return ctx != nil && ctx.Value(childrenKey{}) != nil }
