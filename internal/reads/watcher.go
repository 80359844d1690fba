// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// Watcher knows what a controller watches. It must be safe for concurrent use.
type Watcher interface {
	// Watches reports whether a change to an object of this kind triggers a reconcile.
	Watches(schema.GroupKind) bool
}

type watcherKey struct{}

// WithWatcher returns a copy of ctx that carries w, for IsWatched, MayMiss and ReportUntracked.
func WithWatcher(ctx context.Context, w Watcher) context.Context {
	return context.WithValue(ctx, watcherKey{}, w)
}

// IsWatched reports whether the controller that is reconciling with ctx watches kind. It returns
// false if ctx has no Watcher.
func IsWatched(ctx context.Context, kind schema.GroupKind) bool {
	w, ok := ctx.Value(watcherKey{}).(Watcher)
	return ok && w.Watches(kind)
}

// MayMiss reports whether the controller that is reconciling with ctx may miss a change to an
// object of the given kind. It returns false if ctx has no Watcher.
//
// isControlled indicates whether the object has a controller reference. Owns relies on that
// reference to find the owner, whereas TrackReads does not.
func MayMiss(ctx context.Context, kind schema.GroupKind, isControlled bool) bool {
	w, inController := ctx.Value(watcherKey{}).(Watcher)
	if !inController {
		return false
	}

	_, tracksReads := w.(Tracker)
	findsOwner := isControlled || tracksReads
	isNoticed := w.Watches(kind) && findsOwner
	return !isNoticed
}

// Tracker is implemented by the Watcher of a controller that uses TrackReads.
type Tracker interface {
	// ChildIsUntracked is called when a child object is read by a client without a cache, whose
	// reads cannot be tracked.
	ChildIsUntracked(context.Context, schema.GroupKind)
}

// ReportUntracked calls ChildIsUntracked if the Watcher in ctx is a Tracker.
func ReportUntracked(ctx context.Context, kind schema.GroupKind) {
	if t, ok := ctx.Value(watcherKey{}).(Tracker); ok {
		t.ChildIsUntracked(ctx, kind)
	}
}

// Quieter is implemented by the Watcher of a controller that uses TrackReads.
type Quieter interface {
	// BeginQuietWrite is called before a write that makes no difference to those who have read the
	// object, and that succeeds only if the object still has the given resourceVersion. Its event
	// triggers no reconcile. The caller must call end with the new version, or with "" after an error.
	BeginQuietWrite(object types.UID, version string) (end func(written string))
}

// BeginQuietWrite calls the method of that name if the Watcher in ctx is a Quieter.
func BeginQuietWrite(ctx context.Context, object types.UID, version string) (end func(written string)) {
	if q, ok := ctx.Value(watcherKey{}).(Quieter); ok {
		return q.BeginQuietWrite(object, version)
	}
	return func(string) {}
}
