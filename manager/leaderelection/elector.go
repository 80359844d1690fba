// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/wherry-dev/wherry/internal/denial"
	"github.com/wherry-dev/wherry/internal/routing"
)

// ErrLost is returned by [Elector.Hold] when the leadership was lost.
var ErrLost = errors.New("leader election lost")

const (
	// retryJitter extends each wait by up to this part of RetryPeriod, so that
	// processes do not send their requests at the same time.
	retryJitter = 0.2
	// expiryJitter does the same, as a part of RetryPeriod, for requests after
	// a lease has expired.
	expiryJitter = 0.1
	// releasePeriod is the least time between two attempts to release the lease.
	releasePeriod = 50 * time.Millisecond
)

// Timing has the durations of an election. LeaseDuration must be greater than
// RenewDeadline, and that greater than RetryPeriod with its jitter.
type Timing struct {
	// LeaseDuration is how long others wait after the last renewal.
	LeaseDuration time.Duration
	// RenewDeadline is how long the leader tries to renew the lease before it
	// gives up. New writes wait while the last renewal is older than this.
	RenewDeadline time.Duration
	// RetryPeriod is the time between two attempts.
	RetryPeriod time.Duration
}

// Validate returns an error if the durations do not fit together.
func (t Timing) Validate() error {
	switch {
	case t.RetryPeriod <= 0:
		return fmt.Errorf("leader election: RetryPeriod %s must be greater than zero", t.RetryPeriod)
	case t.RenewDeadline <= withJitter(t.RetryPeriod, 1):
		return fmt.Errorf("leader election: RenewDeadline %s must be greater than RetryPeriod %s plus 20%%", t.RenewDeadline, t.RetryPeriod)
	case t.LeaseDuration <= t.RenewDeadline:
		return fmt.Errorf("leader election: LeaseDuration %s must be greater than RenewDeadline %s", t.LeaseDuration, t.RenewDeadline)
	}
	return nil
}

// withJitter returns d plus a part (0 to 1) of the maximal jitter.
func withJitter(d time.Duration, part float64) time.Duration {
	return d + time.Duration(retryJitter*part*float64(d))
}

// Elector takes part in an election. Its methods block and must be called in
// this order: Campaign, Hold, Release, and again. They are not safe for
// concurrent use.
type Elector struct {
	lock   Lock
	timing Timing
	log    logr.Logger

	observed     *Record      // the record as last read or written; nil at first
	observedAt   time.Time    // when observed last changed; the holder's lease is measured from here
	writeSentAt  time.Time    // when the last write was sent; the term is measured from here
	loggedHolder string       // the holder last logged
	watched      bool         // the last record that was read had SeenAt
	unconfirmed  *[]time.Time // when the failed updates since the last successful one were sent; a pointer keeps Elector comparable

	holder  atomic.Pointer[string] // of observed, for Leader
	lastErr atomic.Pointer[error]  // for LastError
}

// NewElector returns an Elector for lock, or an error if the timing is invalid.
func NewElector(lock Lock, timing Timing, log logr.Logger) (*Elector, error) {
	if err := timing.Validate(); err != nil {
		return nil, err
	}
	if lock.Identity() == "" {
		return nil, errors.New("leader election: the lock has no identity")
	}
	return &Elector{lock: lock, timing: timing, log: log.WithValues("lock", lock.Describe()), unconfirmed: new([]time.Time)}, nil
}

// Leader returns the identity of the leader, as last observed, and whether it is
// this process. The identity is empty if there is no leader or if it is not known
// yet. Leader can be called while another method runs.
func (e *Elector) Leader() (identity string, self bool) {
	if holder := e.holder.Load(); holder != nil {
		identity = *holder
	}
	return identity, identity == e.lock.Identity()
}

// LastError returns why the latest attempt to acquire or renew the lease has failed. It returns nil
// if that attempt succeeded or found another leader. LastError can be called while another method
// runs.
func (e *Elector) LastError() error {
	if err := e.lastErr.Load(); err != nil {
		return *err
	}
	return nil
}

// logFailure logs the error of an attempt, and keeps it for LastError.
func (e *Elector) logFailure(err error, message string) {
	e.lastErr.Store(&err)
	e.log.Error(err, message)
}

// Campaign blocks until this process is the leader and returns its term. The
// caller must then call Hold. Errors of the lock are logged and retried.
// Campaign returns an error only if ctx ends.
func (e *Elector) Campaign(ctx context.Context) (*Term, error) {
	e.log.Info("Waiting to become the leader", "identity", e.lock.Identity())
	for {
		led, err := e.tryAcquireOrRenew(ctx, nil)
		*e.unconfirmed = nil
		if err == nil {
			e.lastErr.Store(nil)
		}
		if led {
			e.log.Info("Became the leader", "identity", e.lock.Identity())
			e.lock.RecordEvent("became leader")
			return newTerm(e.writeSentAt, e.timing.RenewDeadline, e.timing.LeaseDuration), nil
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		e.logWaiting(err)
		if err := sleep(ctx, e.retryDelay(err)); err != nil {
			return nil, err
		}
	}
}

// Hold renews the lease until ctx ends and then returns nil; the term continues
// until it expires or is ended. If the leadership is lost first, Hold ends the
// term and returns an error for which errors.Is(err, ErrLost) is true.
func (e *Elector) Hold(ctx context.Context, t *Term) error {
	defer e.lock.RecordEvent("stopped leading")
	holding, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.active, cancel)()
	var err error
	for err == nil {
		if err = e.renew(holding, t); err == nil {
			err = sleep(holding, e.timing.RetryPeriod)
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	if errors.Is(err, context.Canceled) {
		err = cmp.Or(context.Cause(t.active), err)
	}
	t.End()
	return fmt.Errorf("%w: %w", ErrLost, err)
}

// renew renews the lease once, with client-go's schedule: an attempt is due each
// RetryPeriod, however long the last one took, for RenewDeadline from now.
func (e *Elector) renew(ctx context.Context, t *Term) error {
	var failure error
	err := wait.PollUntilContextTimeout(ctx, e.timing.RetryPeriod, e.timing.RenewDeadline, true, func(attempt context.Context) (bool, error) {
		led, err := e.tryAcquireOrRenew(attempt, t)
		switch {
		case led && t.renew(e.writeSentAt):
			e.lastErr.Store(nil)
			return true, nil
		case led:
			return false, errors.New("the lease was renewed too late")
		case err == nil:
			return false, fmt.Errorf("%s is the leader", e.observed.HolderIdentity)
		case attempt.Err() == nil:
			e.logFailure(err, "Could not renew the lease, will retry")
			failure = err
		case failure == nil:
			failure = err
		}
		return false, nil
	})
	if wait.Interrupted(err) {
		return cmp.Or(failure, err)
	}
	return err
}

// Release releases the lease, so that another process does not have to wait
// until it expires. Before that, the caller must end the term and make sure
// that none of its writes is running. If another process has the lease, Release
// does nothing.
func (e *Elector) Release(ctx context.Context) error {
	err := wait.PollUntilContextTimeout(ctx, releasePeriod, e.timing.RenewDeadline, true, func(ctx context.Context) (bool, error) {
		if err := e.tryRelease(ctx); !apierrors.IsConflict(err) {
			return true, err
		}
		return false, nil
	})
	if denial.IgnoreGone(err) != nil {
		return fmt.Errorf("release lease %s: %w", e.lock.Describe(), err)
	}
	return nil
}

func (e *Elector) tryRelease(ctx context.Context) error {
	found, err := e.lock.Get(ctx)
	if err != nil || found.HolderIdentity != e.lock.Identity() {
		return err
	}
	now := time.Now()
	released := *found
	released.HolderIdentity, released.LeaseDurationSeconds = "", 1
	released.AcquireTime, released.RenewTime = now, now
	if err := e.lock.Update(ctx, released); err != nil {
		return err
	}
	e.observe(&released)
	e.log.Info("Released the lease")
	return nil
}

// tryAcquireOrRenew returns true if this process is the leader now, and false
// without an error if another process is. After an error it can be unknown who
// is the leader; the next attempt finds out. t is the current term, or nil.
func (e *Elector) tryAcquireOrRenew(ctx context.Context, t *Term) (leading bool, err error) {
	// The leader reads the record only if its update fails.
	if e.isLeader() && e.remainingLease() > 0 && e.update(ctx) == nil {
		return true, nil
	}
	found, err := e.get(ctx)
	if apierrors.IsNotFound(err) {
		return e.create(ctx)
	}
	if err != nil {
		return false, fmt.Errorf("read lease %s: %w", e.lock.Describe(), err)
	}
	e.observe(found)
	if sent, ok := e.confirmedBy(found); ok && t != nil {
		t.renew(sent)
	}
	if !e.isLeader() && e.remainingLease() > 0 {
		return false, nil
	}
	err = e.update(ctx)
	if apierrors.IsNotFound(err) { // deleted in the meantime
		return e.create(ctx)
	}
	if err != nil {
		return false, fmt.Errorf("update lease %s: %w", e.lock.Describe(), err)
	}
	return true, nil
}

// confirmedBy returns when r was sent, if it is from an update that seemed to
// fail. Such an update has extended the lease.
func (e *Elector) confirmedBy(r *Record) (sent time.Time, ok bool) {
	for _, sent := range *e.unconfirmed {
		if r.HolderIdentity == e.lock.Identity() && r.RenewTime.UnixMicro() == sent.UnixMicro() {
			return sent, true
		}
	}
	return time.Time{}, false
}

// get reads the record. Like create and update, it has a time limit for locks
// that have none.
func (e *Elector) get(ctx context.Context) (*Record, error) {
	ctx, cancel := context.WithTimeout(ctx, e.timing.RenewDeadline)
	defer cancel()
	return e.lock.Get(ctx)
}

func (e *Elector) create(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, e.timing.RenewDeadline)
	defer cancel()
	e.writeSentAt = time.Now()
	r := Record{HolderIdentity: e.lock.Identity(), LeaseDurationSeconds: e.leaseSeconds(), AcquireTime: e.writeSentAt, RenewTime: e.writeSentAt}
	if err := e.lock.Create(ctx, r); err != nil {
		return false, fmt.Errorf("create lease %s: %w", e.lock.Describe(), err)
	}
	e.observe(&r)
	return true, nil
}

// update writes the record with this process as the leader.
func (e *Elector) update(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, e.timing.RenewDeadline)
	defer cancel()
	r := *e.observed
	r.SeenAt = time.Time{}
	e.writeSentAt = time.Now()
	r.RenewTime = e.writeSentAt
	r.LeaseDurationSeconds = e.leaseSeconds()
	if !e.isLeader() {
		r.HolderIdentity, r.AcquireTime = e.lock.Identity(), r.RenewTime
		r.LeaderTransitions++
	}
	if err := e.lock.Update(ctx, r); err != nil {
		*e.unconfirmed = append(*e.unconfirmed, e.writeSentAt)
		return err
	}
	*e.unconfirmed = nil
	e.observe(&r)
	return nil
}

// leaseSeconds is LeaseDuration for the record, rounded up: others must never
// wait less than this process assumes, and the API server rejects 0.
func (e *Elector) leaseSeconds() int {
	return int((e.timing.LeaseDuration + time.Second - 1) / time.Second)
}

func (e *Elector) observe(r *Record) {
	e.watched = !r.SeenAt.IsZero()
	if e.observed == nil || !e.observed.same(*r) {
		e.observed, e.observedAt = r, cmp.Or(r.SeenAt, time.Now())
		e.holder.Store(&r.HolderIdentity)
	}
}

// isLeader reports whether this process is the holder in the last observed
// record.
func (e *Elector) isLeader() bool {
	return e.observed != nil && e.observed.HolderIdentity == e.lock.Identity()
}

// remainingLease returns how long the current holder's lease is still valid. It
// uses only the local clock: the lease is measured from when the record was
// last seen to change.
func (e *Elector) remainingLease() time.Duration {
	if e.observed == nil || e.observed.HolderIdentity == "" {
		return 0
	}
	d := time.Duration(e.observed.LeaseDurationSeconds) * time.Second
	return max(0, time.Until(e.observedAt.Add(d)))
}

// retryDelay returns how long to wait after an attempt that ended with err, at
// most until the observed lease expires. If the leader has stopped renewing the
// lease, attempts are more frequent with a lock that sets SeenAt, as those of
// shards do: a process that has watched the lease for longer may delete it.
func (e *Elector) retryDelay(err error) time.Duration {
	p := withJitter(e.timing.RetryPeriod, rand.Float64())
	if err == nil && e.watched && time.Since(e.observedAt) > 2*p {
		p /= 4
	}
	if left := e.remainingLease(); left > 0 {
		p = min(p, left+time.Duration(rand.Float64()*expiryJitter*float64(e.timing.RetryPeriod)))
	}
	return p
}

// logWaiting logs why this process is not the leader: every error, and each new
// leader once.
func (e *Elector) logWaiting(err error) {
	if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) {
		e.lastErr.Store(nil)
		e.log.Info("Another process was quicker to write the lease, will retry")
		return
	}
	if err != nil {
		e.logFailure(err, "Could not acquire the lease, will retry")
		return
	}
	if holder := e.observed.HolderIdentity; holder != e.loggedHolder {
		e.log.Info("Another process is the leader", "holder", holder)
		if holder == routing.AllReplicas {
			e.log.Info("Waiting until all replicas with shards have stopped. If this manager is meant to run beside them, give it another LeaderElectionID")
		}
		e.loggedHolder = holder
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return nil
	}
}
