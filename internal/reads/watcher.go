// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Watcher knows what a controller watches. It must be safe for concurrent use.
type Watcher interface {
	// Watches reports whether a change of an object of this kind starts a reconcile.
	Watches(schema.GroupKind) bool
}

type watcherKey struct{}

// WithWatcher returns a context in which IsWatched asks w.
func WithWatcher(ctx context.Context, w Watcher) context.Context {
	return context.WithValue(ctx, watcherKey{}, w)
}

// IsWatched reports whether the controller of a reconcile watches a kind. It is false if ctx has no Watcher.
func IsWatched(ctx context.Context, kind schema.GroupKind) bool {
	w, ok := ctx.Value(watcherKey{}).(Watcher)
	return ok && w.Watches(kind)
}

// MayMiss reports whether ctx is that of a controller that may not notice a change of an object of
// this kind. Owns needs a controller reference in the object, and TrackReads does not.
func MayMiss(ctx context.Context, kind schema.GroupKind, isControlled bool) bool {
	w, inController := ctx.Value(watcherKey{}).(Watcher)
	_, tracks := w.(Tracker)
	isNoticed := inController && w.Watches(kind) && (isControlled || tracks)
	return inController && !isNoticed
}

// Tracker is the Watcher of a controller with TrackReads.
type Tracker interface {
	// ChildIsUntracked is told of a child that was read by a client without a cache.
	ChildIsUntracked(context.Context, schema.GroupKind)
}

// ReportUntracked calls ChildIsUntracked if the controller of a reconcile has TrackReads.
func ReportUntracked(ctx context.Context, kind schema.GroupKind) {
	if t, ok := ctx.Value(watcherKey{}).(Tracker); ok {
		t.ChildIsUntracked(ctx, kind)
	}
}
