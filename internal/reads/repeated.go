// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

type repeatedKey struct{}

// A Bypass is the reason why a client sends a read to the API server.
type Bypass int

// These are the reasons that a client's options can give.
const (
	NoCache              Bypass = iota // the client has no cache
	DisabledKind                       // the kind is in DisableFor
	UncachedUnstructured               // the client does not cache unstructured objects
)

// A BypassFunc learns of a repeated read of kind that does not use the cache.
type BypassFunc func(ctx context.Context, kind schema.GroupKind, reason Bypass)

// RepeatedWith returns a copy of ctx for reads that a controller repeats on every reconcile. It allows
// a client to remember for a while that a kind is not installed, instead of asking the server each
// time. The client calls onBypass, which may be nil, if such a read does not use its cache.
func RepeatedWith(ctx context.Context, onBypass BypassFunc) context.Context {
	return context.WithValue(ctx, repeatedKey{}, onBypass)
}

// AreRepeated reports whether ctx was derived from a context returned by RepeatedWith.
func AreRepeated(ctx context.Context) bool { return ctx != nil && ctx.Value(repeatedKey{}) != nil }

// ReportBypass calls the function that was passed to RepeatedWith, if there is one.
func ReportBypass(ctx context.Context, kind schema.GroupKind, reason Bypass) {
	if onBypass, _ := ctx.Value(repeatedKey{}).(BypassFunc); onBypass != nil {
		onBypass(ctx, kind, reason)
	}
}
