// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import "context"

type repeatedKey struct{}

// Repeated returns a copy of ctx for reads that a controller repeats on every reconcile. It allows
// a client to remember for a while that a kind is not installed, instead of asking the server each
// time.
func Repeated(ctx context.Context) context.Context {
	return context.WithValue(ctx, repeatedKey{}, true)
}

// AreRepeated reports whether ctx was derived from a context returned by Repeated.
func AreRepeated(ctx context.Context) bool { return ctx != nil && ctx.Value(repeatedKey{}) != nil }
