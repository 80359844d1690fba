// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

// In most of these tests, the first renewal of the lease hangs. So the lease expires, but the
// election cannot report that.

// hangingLock ignores the context of a renewal, as a credential plugin does.
type hangingLock struct{ leaderelection.Lock }

func (hangingLock) Update(ctx context.Context, _ leaderelection.Record) error {
	time.Sleep(time.Hour)
	return ctx.Err()
}

// failingReplica is a runnable of every replica, which fails a second after the lease has expired.
type failingReplica struct{}

func (failingReplica) NeedLeaderElection() bool { return false }

func (failingReplica) Start(context.Context) error {
	time.Sleep(lease.LeaseDuration + time.Second)
	return errors.New("the poll has failed")
}

// Another leader may be working already, so the manager must not wait for the renewal.
func TestFailureStopsALeaderWhoseRenewalHangs(t *testing.T) {
	tests := map[string]struct {
		failing Runnable
		wantLog string
	}{
		"a refused write":             {RunnableFunc(writeAfterRenewDeadline), leaderelection.ErrTermOver.Error()},
		"a runnable of every replica": {failingReplica{}, "the poll has failed"},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			events, logs := &eventLog{}, &eventLog{}
			mgr := lifecycleWithElection(t, hangingLock{(&fake.Board{}).Lock("a")}, time.Minute)
			mgr.log = funcr.New(func(_, line string) { logs.add(line) }, funcr.Options{})
			mustAdd(t, mgr, tc.failing, recordingRunnable("controller", events))
			mustAdd(t, mgr, withoutElection(recordingRunnable("poller", events)))
			run := startLifecycle(t, mgr)

			time.Sleep(lease.LeaseDuration + time.Second)
			synctest.Wait()

			expect.Contains(t, "events after the failure", events.String(), "stop controller")
			expect.Contains(t, "events after the failure", events.String(), "stop poller")
			expect.Contains(t, "log", logs.String(), tc.wantLog)

			err := <-run.ended
			expect.ErrorIs(t, "Start", err, leaderelection.ErrLost)
			expect.Equal(t, "message, which programs compare", fmt.Sprint(err), "leader election lost")
		})
	}
}

// A program may cancel its context when a runnable ends. That must not look like a clean stop.
func TestCancellationDoesNotHideALostLease(t *testing.T) {
	waits := returnsWhenCancelled(func(context.Context) error { return nil })
	tests := map[string]struct{ cancelling, other RunnableFunc }{
		"the runnable that fails":      {cancelling: writeAfterRenewDeadline, other: waits},
		"a runnable that is cancelled": {cancelling: waits, other: writeAfterRenewDeadline},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			program, cancelProgram := context.WithCancel(t.Context())
			defer cancelProgram()
			mgr := lifecycleWithElection(t, hangingLock{(&fake.Board{}).Lock("a")}, time.Minute)
			mustAdd(t, mgr, tc.other, RunnableFunc(func(ctx context.Context) error {
				defer cancelProgram()
				return tc.cancelling(ctx)
			}))

			err := mgr.run(program)

			expect.ErrorIs(t, "Start", err, leaderelection.ErrLost)
		})
	}
}

// Only a loss before the stop is an error.
func TestStopBeforeAHangingRenewalLosesTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mgr := lifecycleWithElection(t, hangingLock{(&fake.Board{}).Lock("a")}, -1)
		run := startLifecycle(t, mgr)
		time.Sleep(lease.LeaseDuration - time.Second)

		run.cancel()

		expect.ErrorIs(t, "Start", <-run.ended, nil)
	})
}

// A release of the expired lease would be one more request that hangs.
func TestLeaseThatExpiredDuringARenewalIsNotReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mgr := lifecycleWithElection(t, hangingLock{(&fake.Board{}).Lock("a")}, time.Minute)
		mustAdd(t, mgr, failingReplica{})
		began := time.Now()

		err := mgr.run(t.Context())

		expect.ErrorIs(t, "Start", err, leaderelection.ErrLost)
		expect.Equal(t, "duration of Start, which is that of one renewal", time.Since(began), time.Hour)
	})
}

// onceHangingLock lets only the first renewal hang, until five seconds after the lease has expired.
type onceHangingLock struct {
	leaderelection.Lock
	hasHung *atomic.Bool
}

func (l onceHangingLock) Update(ctx context.Context, record leaderelection.Record) error {
	if l.hasHung.Swap(true) {
		return l.Lock.Update(ctx, record)
	}
	time.Sleep(lease.LeaseDuration + 5*time.Second)
	return ctx.Err()
}

// If no runnable fails, a stop during a hanging renewal is an ordinary one. It waits for the runnables,
// and releases the lease, so that a new process need not wait for it. But once the lease has expired,
// it is lost, although the election cannot report that yet.
func TestStopDuringAHangingRenewal(t *testing.T) {
	tests := map[string]struct {
		stopAt     time.Duration
		wantErr    error
		wantHolder string
	}{
		"before the lease expires": {stopAt: time.Second},
		"after the lease expires":  {stopAt: lease.LeaseDuration + time.Second, wantErr: leaderelection.ErrLost, wantHolder: "a"},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			board := &fake.Board{}
			mgr := lifecycleWithElection(t, onceHangingLock{board.Lock("a"), new(atomic.Bool)}, time.Minute)
			var flushed atomic.Bool
			mustAdd(t, mgr, returnsWhenCancelled(func(context.Context) error {
				time.Sleep(2 * time.Second)
				flushed.Store(true)
				return nil
			}))
			run := startLifecycle(t, mgr)
			time.Sleep(tc.stopAt)

			run.cancel()

			expect.ErrorIs(t, "Start", <-run.ended, tc.wantErr)
			expect.Equal(t, "the runnable has finished", flushed.Load(), true)
			record, _ := board.Record()
			expect.Equal(t, "holder of the lease", record.HolderIdentity, tc.wantHolder)
		})
	}
}

// In an ordinary outage, a refused write can end the run just before the election reports the loss.
// The error must have the reason in either order, so the test repeats that race.
func TestLossKeepsItsReasonIfARunnableFailsFirst(t *testing.T) {
	outage := errors.New("the server is down")
	for run := range 50 {
		runOnFakeClock(t, fmt.Sprint("run ", run), func(t *testing.T) {
			lock := (&fake.Board{}).Lock("a")
			mgr := lifecycleWithElection(t, lock, time.Minute)
			mustAdd(t, mgr, RunnableFunc(func(ctx context.Context) error {
				lock.Fail(outage)
				for {
					_, done, err := leaderelection.FromContext(ctx).Begin(ctx)
					if err != nil {
						return err
					}
					done()
					time.Sleep(100 * time.Millisecond)
				}
			}))

			err := mgr.run(t.Context())

			expect.ErrorIs(t, "Start", err, leaderelection.ErrLost)
			expect.ErrorIs(t, "Start", err, outage)
		})
	}
}

// A runnable can return the ErrLost of another election. The manager's own lease is then still valid.
func TestLeaseIsReleasedAfterTheLossOfAnotherElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		board := &fake.Board{}
		mgr := lifecycleWithElection(t, board.Lock("a"), time.Minute)
		mustAdd(t, mgr, RunnableFunc(func(context.Context) error { return fmt.Errorf("inner manager: %w", leaderelection.ErrLost) }))

		err := mgr.run(t.Context())

		expect.Contains(t, "error of Start", fmt.Sprint(err), "inner manager")
		record, _ := board.Record()
		expect.Equal(t, "holder of the lease", record.HolderIdentity, "")
	})
}
