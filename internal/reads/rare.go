// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import "context"

type rareKey struct{}

// ForRareObjects returns a copy of ctx for a List that almost never finds anything, apart from the
// objects that its extension.Omitter leaves out. If the kind is not cached, but TrackReads watches
// its metadata and has seen no other match, the List may return an empty list without a request. A
// match that the watch delivers later triggers another reconcile.
func ForRareObjects(ctx context.Context) context.Context {
	return context.WithValue(ctx, rareKey{}, true)
}

// AreForRareObjects reports whether ctx was derived from a context returned by ForRareObjects.
func AreForRareObjects(ctx context.Context) bool { return ctx != nil && ctx.Value(rareKey{}) != nil }
