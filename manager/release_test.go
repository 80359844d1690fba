// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

// These tests check when a stopping manager releases its lease. A fake.Board stores the lease in
// memory, and its Lock method returns the lock of the candidate with the given identity.

// A goroutine that the manager does not know about may still be writing. The next leader must not
// start before that write has ended.
func TestLeaseIsKeptWhileAWriteIsInFlight(t *testing.T) {
	const startedWrites = 2
	tests := map[string]struct {
		finishedWrites int
		wantHolder     string
	}{
		"kept with two writes in flight": {finishedWrites: 0, wantHolder: "a"},
		"kept with one write in flight":  {finishedWrites: 1, wantHolder: "a"},
		"released after both writes":     {finishedWrites: 2, wantHolder: ""},
	}
	for name, tc := range tests {
		runOnFakeClock(t, name, func(t *testing.T) {
			board := &fake.Board{}
			mgr := lifecycleWithElection(t, board.Lock("a"), 30*time.Second)
			run := startLifecycle(t, mgr)
			<-mgr.elected
			for i := range startedWrites {
				// The manager's client calls Begin before each write.
				_, finishWrite, err := mgr.election.term.Load().Begin(t.Context())
				must(t, err)
				defer finishWrite()
				if i < tc.finishedWrites {
					finishWrite()
				}
			}

			run.cancel()
			must(t, <-run.ended)

			record, _ := board.Record()
			expect.Equal(t, "holder of the lease", record.HolderIdentity, tc.wantHolder)
			_, _, err := mgr.election.term.Load().Begin(t.Context())
			expect.ErrorIs(t, "a write after the stop", err, leaderelection.ErrTermOver)
		})
	}
}

func TestLostLeaseIsNotReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		board := &fake.Board{}
		lock := board.Lock("a")
		mgr := lifecycleWithElection(t, lock, 30*time.Second)
		mustAdd(t, mgr, RunnableFunc(func(ctx context.Context) error {
			lock.Fail(errors.New("partition"))
			<-ctx.Done()   // the lease is lost
			lock.Fail(nil) // from now on, a release would succeed
			return nil
		}))

		err := mgr.run(t.Context())

		expect.ErrorIs(t, "run", err, leaderelection.ErrLost)
		record, _ := board.Record()
		expect.Equal(t, "holder of the lease", record.HolderIdentity, "a")
	})
}

func TestLeaseIsRenewedUntilTheLastRunnableHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const gracePeriod = time.Hour
		board := &fake.Board{}
		mgr := lifecycleWithElection(t, board.Lock("a"), gracePeriod)
		mustAdd(t, mgr, runnableStoppingIn(0, "quick"), runnableStoppingIn(2*time.Minute, "slow"))
		run := startLifecycle(t, mgr)
		time.Sleep(time.Second)

		run.cancel()
		time.Sleep(time.Minute)

		record, _ := board.Record()
		expect.Equal(t, "holder a minute into the shutdown", record.HolderIdentity, "a")
		const maxAge = 3 * time.Second // renewals are 2 s apart
		if age := time.Since(record.RenewTime); age > maxAge {
			t.Errorf("the lease was renewed %s ago, want at most %s", age, maxAge)
		}
		expect.ErrorIs(t, "result of the shutdown", <-run.ended, nil)
	})
}
