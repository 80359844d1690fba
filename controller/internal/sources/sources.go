// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package sources

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// ErrNil is the error of a source that is nil.
var ErrNil = errors.New("the source is nil")

// ErrStopped says that a source cannot sync because the program has ended what it watches.
var ErrStopped = errors.New("the informer or its cache was stopped")

// EndsWithDone reports whether no events follow the Done of a run. A user's source may outlast it.
func EndsWithDone[R any](run R) bool {
	ours, ok := any(run).(interface{ EndsWithDone() bool })
	return ok && ours.EndsWithDone()
}

// IsExpired reports whether the context of source.Until has ended.
func IsExpired[S any](src S) bool {
	s, ok := any(src).(interface{ Expired() bool })
	return ok && s.Expired()
}

// CacheHasStopped reports whether a source can never deliver events again, because its cache has
// stopped. That is never certain of a program's wrapper, which may get another cache.
func CacheHasStopped[S any](src S) bool {
	s, ok := any(src).(interface{ CacheStopped() bool })
	return ok && s.CacheStopped()
}

type setupKey struct{}

// WithSetup tells a source whether it was added while its controller did not run. Such a source
// holds on to a wrapper whose cache has stopped, whereas a later one lets go of it. Call started
// when its Start has returned: a user's source may later start many others with that context.
func WithSetup(ctx context.Context, setup bool) (_ context.Context, started func()) {
	var isSetup atomic.Bool
	isSetup.Store(setup)
	return context.WithValue(ctx, setupKey{}, &isSetup), func() { isSetup.Store(false) }
}

// IsSetup returns what WithSetup has put into ctx. A source must ask in its Start.
func IsSetup(ctx context.Context) bool {
	isSetup, ok := ctx.Value(setupKey{}).(*atomic.Bool)
	return ok && isSetup.Load()
}

// Name returns the name of a source for logs and errors. Of a source without a String method it returns only the type,
// because the fields may hold credentials or change meanwhile.
func Name[S any](src S) string {
	if named, ok := any(src).(fmt.Stringer); ok {
		return fmt.Sprint(named) // fmt copes with a nil pointer
	}
	return fmt.Sprintf("%T", src)
}

// OwnerQueuer is a handler or a source that may queue the controlling owner of each changed object.
type OwnerQueuer interface {
	// QueuedOwner returns the kind of that owner. It is empty unless this is certain for every change.
	QueuedOwner() schema.GroupKind
}

// BehindError says that a source has not synced only because its handler has not got through the listed objects.
type BehindError struct {
	Progress time.Time            // when a call of the handler last began or returned
	Object   types.NamespacedName // the object that the handler has had for the longest time; empty between two calls
	Since    time.Time            // when the handler got that object
}

func (e *BehindError) Error() string {
	if e.Object.Name == "" {
		return "the cache is filled, but the predicates and the event handler have not seen all objects"
	}
	name := e.Object.Name
	if e.Object.Namespace != "" {
		name = e.Object.String()
	}
	return fmt.Sprintf("the cache is filled, but a predicate or the event handler has not returned for %s since %s", name, e.Since.Format(time.RFC3339))
}
