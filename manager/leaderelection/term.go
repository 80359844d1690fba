// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrTermOver is the error of writes that were refused or cancelled because the
// process is no longer the leader, or cannot be sure that it is.
var ErrTermOver = errors.New("this process is no longer the leader")

// Term is a period of leadership. It is measured with the monotonic clock from
// the time at which the last successful renewal was sent. Other processes see
// the renewal later, so they wait at least as long as this process assumes.
// Writes can begin until RenewDeadline after that time, which leaves them time
// to finish. Later ones wait for the next renewal. After LeaseDuration the term
// ends at the latest, and running writes are cancelled.
//
// A term that has ended cannot continue. All methods are safe for concurrent
// use.
type Term struct {
	renewDeadline, leaseDuration time.Duration

	active      context.Context         // ends with the term; its cause says why
	end         context.CancelCauseFunc // called with mu held
	lease       context.Context         // ends when the lease expires
	expire      context.CancelCauseFunc
	leaseTimer  *time.Timer // fires LeaseDuration after renewed
	mu          sync.Mutex
	renewed     time.Time     // guarded by mu: when the last successful renewal was sent
	nextRenewal chan struct{} // guarded by mu: closed and replaced when renewed changes
	inFlight    int           // guarded by mu: number of running writes
}

// newTerm starts a term. sent is when the request that acquired the lease was
// sent.
func newTerm(sent time.Time, renewDeadline, leaseDuration time.Duration) *Term {
	t := &Term{renewDeadline: renewDeadline, leaseDuration: leaseDuration, renewed: sent, nextRenewal: make(chan struct{})}
	t.active, t.end = context.WithCancelCause(context.Background())
	t.lease, t.expire = context.WithCancelCause(context.Background())
	t.leaseTimer = time.AfterFunc(time.Until(sent.Add(leaseDuration)), func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		_ = t.checkLocked()
	})
	return t
}

// Expires returns the time from which another process can be the leader, unless
// the lease is renewed or released before.
func (t *Term) Expires() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.renewed.Add(t.leaseDuration)
}

// Over returns a channel that is closed when the term ends.
func (t *Term) Over() <-chan struct{} { return t.active.Done() }

// renew extends the term. It returns false if the term has already ended.
func (t *Term) renew(sent time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.checkLocked() != nil {
		return false
	}
	t.renewed = sent
	close(t.nextRenewal)
	t.nextRenewal = make(chan struct{})
	t.leaseTimer.Reset(time.Until(sent.Add(t.leaseDuration)))
	return true
}

// Begin must be called before each write. If the write is allowed, it must use
// the returned context, which is cancelled with the cause [ErrTermOver] when
// the lease expires, and call done when it has finished. Otherwise Begin
// returns an error for which errors.Is(err, ErrTermOver) is true.
//
// If the last renewal is older than RenewDeadline, Begin waits for the next one
// or the end of the term. If ctx ends first, it returns the error of ctx.
func (t *Term) Begin(ctx context.Context) (writing context.Context, done func(), err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.awaitRenewalLocked(ctx); err != nil {
		return nil, nil, err
	}
	t.inFlight++
	writing, cancel := context.WithCancelCause(ctx)
	unhook := context.AfterFunc(t.lease, func() { cancel(context.Cause(t.lease)) })
	return writing, sync.OnceFunc(func() {
		unhook()
		cancel(nil)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.inFlight--
	}), nil
}

// awaitRenewalLocked returns nil as soon as a write can begin. t.mu must be
// held, and is released while it waits.
func (t *Term) awaitRenewalLocked(ctx context.Context) error {
	for t.checkLocked() == nil && time.Since(t.renewed) >= t.renewDeadline {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("wait for the renewal of the leader's lease: %w", err)
		}
		renewal := t.nextRenewal
		t.mu.Unlock()
		select {
		case <-renewal:
		case <-t.active.Done():
		case <-ctx.Done():
		}
		t.mu.Lock()
	}
	return context.Cause(t.active)
}

// checkLocked returns an error if the term has ended. It also checks the time,
// because the timer can be late. t.mu must be held.
func (t *Term) checkLocked() error {
	if time.Since(t.renewed) >= t.leaseDuration {
		expired := fmt.Errorf("%w: the lease has expired", ErrTermOver)
		t.end(expired)
		t.expire(expired)
	}
	return context.Cause(t.active)
}

// End ends the term, so that no more writes can begin. It returns the number of
// running writes. They are cancelled only when the lease expires, because no
// other process is the leader before that, unless the lease is released.
func (t *Term) End() (underWay int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end(fmt.Errorf("%w: it has stepped down", ErrTermOver))
	if t.inFlight == 0 {
		t.leaseTimer.Stop()
	}
	return t.inFlight
}

type termKey struct{}

// NewContext returns a context with the term. A [Fence] checks the term for all
// writes with this context or one derived from it.
func NewContext(ctx context.Context, t *Term) context.Context {
	return context.WithValue(ctx, termKey{}, t)
}

// FromContext returns the term in ctx, or nil.
func FromContext(ctx context.Context) *Term {
	t, _ := ctx.Value(termKey{}).(*Term)
	return t
}
