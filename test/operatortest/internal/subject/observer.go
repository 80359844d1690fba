// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"context"
	"errors"
	"fmt"
	"maps"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/operatortest/internal/metrics"
	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
	"github.com/wherry-dev/wherry/test/operatortest/internal/rehearsal"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// These constants limit how long a check waits. They count polls rather than seconds, so that the
// limits stretch on a busy machine, where the operator needs more time too. Polls are 50 ms apart,
// plus the time that the API server and the operator take to respond. Target.WaitTimeout applies in
// addition.
const (
	// ShortWait, about a quarter of a second, is enough for a watch event or a log line to arrive.
	ShortWait = 5

	// MediumWait, about 1.5 seconds, is enough for the simulated cluster to take its next step with
	// a child, such as starting a Deployment's pod.
	MediumWait = 30

	// LongWait, about five seconds, is how long a check waits for something that a correct operator
	// may never do, such as reconciling an update that its predicate drops.
	LongWait = 100
)

// An Observer polls the object under test and the operator, without changing either. The checks do
// their waiting through it, so that a panic in the operator ends any wait immediately.
type Observer struct {
	Target

	// earlierPanic is the operator's latest panic from before the check, or nil. Any other panic
	// ends a wait.
	earlierPanic *operatorlog.Panic

	// OtherObjects is the number of other objects of the same kind, which share a work queue with the
	// object under test. Only CheckSpecs sets it, after its initial wait.
	OtherObjects int
}

func newObserver(ctx context.Context, target Target) Observer {
	// Scrape the panic counters now, so that a panic that happened earlier but was never logged is not
	// blamed on the check. If the scrape fails, the first wait reports the error.
	_, _ = target.Running.Activity(ctx)

	return Observer{Target: target, earlierPanic: target.Running.LatestPanic()}
}

// A Snapshot is what one poll saw: the object, the operator's metrics, and its writes so far.
type Snapshot struct {
	Obj      *unstructured.Unstructured // nil if the object does not exist
	Activity metrics.Activity
	Writes   written.State
}

func (s Snapshot) Status() Status { return statusOf(s.Obj) }

func (s Snapshot) IsGone() bool { return s.Obj == nil }

// IsReady reports whether the object exists and is ready. For a kind without a Ready condition,
// that means that its status resembles sample, the status of the test's original object.
func (s Snapshot) IsReady(sample Status) bool {
	return !s.IsGone() && s.Status().isReady(sample)
}

// Observe returns a new snapshot, retrying until a poll succeeds. Polls can fail for a moment
// because the operator is restarted automatically when its scheme turns out to lack a type.
func (o Observer) Observe(ctx context.Context) (Snapshot, error) {
	return o.WaitUntil(ctx, "the object cannot be read", func(Snapshot) bool { return true })
}

// Pause waits for a number of polls. Unlike a sleep, it notices if the operator panics.
func (o Observer) Pause(ctx context.Context, polls int, problem string) error {
	_, err := o.WaitAtMost(ctx, polls, problem, func(Snapshot) bool { return false })
	return err
}

// WaitAtMost is like WaitUntil, but gives up without an error after a number of polls.
func (o Observer) WaitAtMost(ctx context.Context, polls int, problem string, done func(Snapshot) bool) (Snapshot, error) {
	remaining := polls
	return o.WaitUntil(ctx, problem, func(now Snapshot) bool {
		remaining--
		return done(now) || remaining == 0
	})
}

// WaitUntil polls until done returns true, and returns the last snapshot. After WaitTimeout, it
// returns a *rehearsal.TimeoutError that mentions problem. If the operator panics, it immediately
// returns the *operatorlog.Panic.
func (o Observer) WaitUntil(ctx context.Context, problem string, done func(Snapshot) bool) (Snapshot, error) {
	var last Snapshot
	waitErr := o.Running.WaitInTest(ctx, o.WaitTimeout, func() error {
		now, err := o.poll(ctx)
		if err != nil {
			return err
		}
		last = now

		if o.newPanic() != nil || done(now) {
			return nil
		}
		return fmt.Errorf("%s: %s", problem, now.Status())
	})

	if err := context.Cause(ctx); err != nil {
		return last, err
	}
	if err := o.newPanic(); err != nil {
		return last, err
	}
	return last, waitErr
}

// poll takes one snapshot.
func (o Observer) poll(ctx context.Context) (Snapshot, error) {
	// Read the object before calling Activity, which waits for the audit log, so that the snapshot
	// includes all the writes that led to the object's status.
	obj, err := o.Get(ctx, o.Object)
	if err != nil {
		return Snapshot{}, err
	}
	activity, err := o.Running.Activity(ctx)
	if err != nil {
		return Snapshot{}, fmt.Errorf("read the operator's metrics: %w", err)
	}

	writes := o.Writes.State()
	maps.Copy(writes.Rejections, o.Running.MalformedWrites())
	return Snapshot{Obj: obj, Activity: activity, Writes: writes}, nil
}

// Get reads an object from the API server. It returns nil if the object does not exist.
func (o Observer) Get(ctx context.Context, key written.Key) (*unstructured.Unstructured, error) {
	obj := &unstructured.Unstructured{}
	obj.SetGroupVersionKind(key.GroupVersionKind)

	// Even a read can need the operator, for its conversion webhook.
	err := o.Running.WithOperator(func() error { return o.Client.Get(ctx, key.NamespacedName, obj) })
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return obj, nil
}

// GetChild is like get, but also returns nil if the child's kind no longer exists, as happens when
// its CRD was a child too.
func (o Observer) GetChild(ctx context.Context, key written.Key) (*unstructured.Unstructured, error) {
	child, err := o.Get(ctx, key)
	if apimeta.IsNoMatchError(err) {
		return nil, nil
	}
	return child, err
}

// Failures returns the reconcile errors that the operator has logged for the object since its last
// restart.
func (o Observer) Failures() operatorlog.Failures {
	return o.Running.FailuresOf(o.Object.Kind, o.Object.NamespacedName)
}

// newPanic returns the operator's latest panic if it occurred during the check, and otherwise nil.
func (o Observer) newPanic() error {
	if latest := o.Running.LatestPanic(); latest != o.earlierPanic {
		return latest
	}
	return nil
}

// IsTimeout reports whether err comes from a wait that timed out.
func IsTimeout(err error) bool {
	_, ok := errors.AsType[*rehearsal.TimeoutError](err)
	return ok
}
