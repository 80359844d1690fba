// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

// These tests check how runnables stop when leadership ends. With LeaderElectionStandDown, a
// manager that loses its lease stops the leader's runnables and campaigns again instead of exiting.

// Normally, the leader's runnables are stopped only after those that need no election. After the
// loss of the lease they must not wait, because another leader may already be working.
func TestLostLeaseCancelsTheLeaderAtOnce(t *testing.T) {
	tests := map[string]struct{ shuttingDown, standDown bool }{
		"while running":                      {},
		"during a shutdown":                  {shuttingDown: true},
		"while running, with stand-down":     {standDown: true},
		"during a shutdown, with stand-down": {shuttingDown: true, standDown: true},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			lock := (&fake.Board{}).Lock("a")
			events := &eventLog{}
			mgr := lifecycleWithElection(t, lock, time.Minute)
			mgr.election.standDown = tc.standDown
			outlastsTheLease := withoutElection(runnableStoppingIn(25*time.Second, "slow"))
			mustAdd(t, mgr, recordingRunnable("leader", events), outlastsTheLease)
			run := startLifecycle(t, mgr)
			time.Sleep(time.Second)
			if tc.shuttingDown {
				run.cancel()
			}

			lock.Fail(errors.New("partition"))
			<-mgr.election.term.Load().Over()
			synctest.Wait()

			expect.Contains(t, "events when the lease is lost", events.String(), "stop leader")
			run.cancel()
			time.Sleep(time.Minute) // lets the slow runnable finish
		})
	}
}

// returnsWhenCancelled returns a runnable that waits for its context to end, and then calls result.
func returnsWhenCancelled(result func(context.Context) error) RunnableFunc {
	return func(ctx context.Context) error {
		<-ctx.Done()
		return result(ctx)
	}
}

// writeAfterRenewDeadline waits until RenewDeadline has passed, and then begins a write. If no
// renewal has succeeded by then, the write blocks, and fails when the lease is lost.
func writeAfterRenewDeadline(ctx context.Context) error {
	time.Sleep(lease.RenewDeadline + time.Second)
	_, done, err := leaderelection.FromContext(ctx).Begin(ctx)
	if err == nil {
		done()
	}
	return err
}

// A runnable is started again in the next term, unless it returns an error that the loss of the
// lease does not explain. Such an error ends the manager.
func TestWhichErrorsAStandDownOutlasts(t *testing.T) {
	unrelatedErr := errors.New("boom")
	wrappedCause := func(ctx context.Context) error { return fmt.Errorf("poll: %w", context.Cause(ctx)) }
	tests := map[string]struct {
		run        RunnableFunc
		wantStarts int32
		wantErr    error
	}{
		"a job that has finished": {run: func(context.Context) error { return nil }, wantStarts: 2},
		"the context's error":     {run: returnsWhenCancelled(context.Context.Err), wantStarts: 2},
		"the context's cause":     {run: returnsWhenCancelled(wrappedCause), wantStarts: 2},
		"a rejected write":        {run: writeAfterRenewDeadline, wantStarts: 2},
		"another error": {
			run:        returnsWhenCancelled(func(context.Context) error { return unrelatedErr }),
			wantStarts: 1,
			wantErr:    unrelatedErr,
		},
		"context.Canceled while still leading": {
			run:        func(context.Context) error { return context.Canceled },
			wantStarts: 1,
			wantErr:    context.Canceled,
		},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			server := newTestServer(0)
			options := server.electionOptions()
			options.LeaderElectionStandDown = true
			var starts atomic.Int32
			stop := start(t, server.newManager(t, options, RunnableFunc(func(ctx context.Context) error {
				starts.Add(1)
				return tc.run(ctx)
			})))
			time.Sleep(time.Second)

			// Lose the lease, and then win it back.
			server.partitioned.Store(true)
			time.Sleep(time.Minute)
			server.partitioned.Store(false)
			time.Sleep(time.Minute)

			expect.ErrorIs(t, "Start", stop(), tc.wantErr)
			expect.Equal(t, "starts of the runnable", starts.Load(), tc.wantStarts)
		})
	}
}

// The manager stops in stages. If one is too slow, the error must not also blame the later ones.
func TestOnlyWhatOutlastsTheGracePeriodIsNamed(t *testing.T) {
	const gracePeriod = time.Second
	tests := []struct{ slowPart, wantBlamed string }{
		{slowPart: "poller", wantBlamed: "poller (others)"},
		{slowPart: "controller", wantBlamed: "controller (leader)"},
		{slowPart: "lock", wantBlamed: "the leader election"},
		{slowPart: "cache", wantBlamed: "cache (caches)"},
		{slowPart: "server", wantBlamed: "server (HTTP servers)"},
	}
	for _, tc := range tests {
		runOnFakeClock(t, tc.slowPart, func(t *testing.T) {
			stopTime := func(part string) time.Duration {
				if part == tc.slowPart {
					return 4 * gracePeriod
				}
				return time.Millisecond
			}
			runnable := func(part string) *testRunnable { return runnableStoppingIn(stopTime(part), part) }
			lock := slowLock{Lock: (&fake.Board{}).Lock("a"), delay: stopTime("lock")}
			mgr := lifecycleWithElection(t, lock, gracePeriod)
			mustAdd(t, mgr,
				withoutElection(runnable("poller")),
				runnable("controller"),
				&cacheRunnable{testRunnable: runnable("cache")},
				httpRunnable{runnable("server")},
			)
			run := startLifecycle(t, mgr)
			time.Sleep(time.Second)

			run.cancel()
			err := <-run.ended

			_, blamed, _ := strings.Cut(fmt.Sprint(err), "GracefulShutdownTimeout: ")
			expect.Equal(t, "parts named in the error", blamed, tc.wantBlamed)
			time.Sleep(time.Minute) // lets the slow part finish
		})
	}
}

// slowEventsLock delays the report of a lost lease, so that a runnable notices the loss first.
type slowEventsLock struct{ leaderelection.Lock }

func (slowEventsLock) RecordEvent(string) { time.Sleep(time.Millisecond) }

// If a runnable returns its refused write, the lost lease is still the cause of the stop. So the
// manager does not run on under the next leader.
func TestLostLeaseIsTheCauseOfARefusedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lock := (&fake.Board{}).Lock("a")
		logs := &eventLog{}
		mgr := lifecycleWithElection(t, slowEventsLock{lock}, time.Minute)
		mgr.log = funcr.New(func(_, line string) { logs.add(line) }, funcr.Options{})
		mustAdd(t, mgr, RunnableFunc(writeAfterRenewDeadline), runnableStoppingIn(30*time.Second, "slow"))
		run := startLifecycle(t, mgr)
		time.Sleep(time.Second)

		lock.Fail(errors.New("partition"))
		err := <-run.ended

		expect.ErrorIs(t, "Start", err, leaderelection.ErrLost)
		expect.Equal(t, "time since the lease expired", time.Since(mgr.election.term.Load().Expires()), 0)
		expect.Contains(t, "log", logs.String(), leaderelection.ErrTermOver.Error())
		time.Sleep(time.Minute) // lets the slow runnable finish
	})
}

// Once the lease has expired, another process can be the leader. A stop that began before the loss
// must therefore end at that time too, and report that it has not waited for all runnables.
func TestLostLeaseShortensAStop(t *testing.T) {
	slow := runnableStoppingIn(50*time.Second, "slow")
	tests := map[string]struct {
		runnable  Runnable
		grace     time.Duration
		standDown bool
	}{
		"a runnable of the leader":    {runnable: slow, grace: time.Minute},
		"a runnable of every replica": {runnable: withoutElection(slow), grace: time.Minute},
		"without a limit":             {runnable: slow, grace: -1},
		"with stand-down":             {runnable: slow, grace: time.Minute, standDown: true},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			lock := (&fake.Board{}).Lock("a")
			mgr := lifecycleWithElection(t, lock, tc.grace)
			mgr.election.standDown = tc.standDown
			mustAdd(t, mgr, tc.runnable)
			run := startLifecycle(t, mgr)
			time.Sleep(time.Second)

			run.cancel()
			lock.Fail(errors.New("partition"))
			err := <-run.ended

			expect.ErrorIs(t, "Start", err, leaderelection.ErrLost)
			expect.Equal(t, "message, which programs compare", fmt.Sprint(err), "leader election lost")
			expect.Equal(t, "time since the lease expired", time.Since(mgr.election.term.Load().Expires()), 0)
			time.Sleep(time.Minute) // lets the slow runnable finish
		})
	}
}

// A stop keeps its whole grace period if nothing of a former leader can run beside the next one.
func TestStopsThatTheLeaseDoesNotShorten(t *testing.T) {
	const long, short = 50 * time.Second, 13 * time.Second // short ends between the loss and the expiry
	slow := runnableStoppingIn(long, "slow")
	tests := map[string]struct {
		runnable               Runnable
		partitioned, standDown bool
		want                   time.Duration
	}{
		"the lease is still renewed":       {runnable: slow, want: long},
		"the manager has ended its term":   {runnable: httpRunnable{slow}, want: long},
		"the leader stops in time":         {runnable: runnableStoppingIn(short, "quick"), partitioned: true, want: short},
		"the replica has become a standby": {runnable: withoutElection(slow), partitioned: true, standDown: true, want: long},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			lock := (&fake.Board{}).Lock("a")
			mgr := lifecycleWithElection(t, lock, time.Minute)
			mgr.election.standDown = tc.standDown
			mustAdd(t, mgr, tc.runnable)
			run := startLifecycle(t, mgr)
			time.Sleep(time.Second)
			began := time.Now()

			run.cancel()
			if tc.partitioned {
				lock.Fail(errors.New("partition"))
			}

			expect.ErrorIs(t, "Start", <-run.ended, nil)
			expect.Equal(t, "duration of the stop", time.Since(began), tc.want)
		})
	}
}
