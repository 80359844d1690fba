// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/recovery"
)

// Kind is the kind of a fault and the value of the metric label "fault".
//
// Deprecated: Use [recovery.Kind].
type Kind string

// The kinds of faults.
//
// Deprecated: Use the constants of package recovery.
const (
	Predicate       = Kind(recovery.Predicate)
	Handler         = Kind(recovery.Handler)
	RateLimiter     = Kind(recovery.RateLimiter)
	NegativeRequeue = Kind(recovery.NegativeRequeue)
)

// Keeper counts and logs the faults of one controller. It is safe for
// concurrent use. A nil Keeper does nothing.
//
// Deprecated: Use [recovery.Recorder].
type Keeper recovery.Recorder

// NewKeeper creates the keeper of a controller.
//
// Deprecated: Use [recovery.NewRecorder].
func NewKeeper(controller string, log logr.Logger) *Keeper {
	return (*Keeper)(recovery.NewRecorder(controller, log))
}

// Note counts a fault, and logs it if it is the first of its kind.
func (k *Keeper) Note(kind Kind, key any, err error) {
	(*recovery.Recorder)(k).Record(recovery.Kind(kind), key, err)
}

// IntoContext returns a context with k, for the sources of a controller.
//
// Deprecated: Use [recovery.IntoContext].
func IntoContext(ctx context.Context, k *Keeper) context.Context {
	return recovery.IntoContext(ctx, (*recovery.Recorder)(k))
}

// FromContext returns the context's keeper, or a new one that uses its logger.
//
// Deprecated: Use [recovery.FromContext].
func FromContext(ctx context.Context) *Keeper { return (*Keeper)(recovery.FromContext(ctx)) }

// Limiter wraps the rate limiter Of. If Of panics or returns a negative delay, Keeper records the
// fault and a delay of one second is used instead.
//
// Deprecated: Use [recovery.Limiter].
type Limiter[T comparable] struct {
	Of     workqueue.TypedRateLimiter[T]
	Keeper *Keeper
}

// When implements workqueue.TypedRateLimiter.
func (l Limiter[T]) When(item T) time.Duration { return l.recovering().When(item) }

// Forget implements workqueue.TypedRateLimiter.
func (l Limiter[T]) Forget(item T) { l.recovering().Forget(item) }

// NumRequeues implements workqueue.TypedRateLimiter. It returns 0 if Of panics.
func (l Limiter[T]) NumRequeues(item T) int { return l.recovering().NumRequeues(item) }

func (l Limiter[T]) recovering() recovery.Limiter[T] {
	return recovery.Limiter[T]{Limiter: l.Of, Recorder: (*recovery.Recorder)(l.Keeper)}
}
