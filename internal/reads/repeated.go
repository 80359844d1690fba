// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import "context"

type repeatedKey struct{}

// Repeated returns a context for reads that a controller repeats in each reconcile. A client may then remember for a while that a
// kind is not installed.
func Repeated(ctx context.Context) context.Context {
	return context.WithValue(ctx, repeatedKey{}, true)
}

// AreRepeated reports whether ctx is from Repeated.
func AreRepeated(ctx context.Context) bool { return ctx != nil && ctx.Value(repeatedKey{}) != nil }
