// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package hosted_test

import (
	"context"
	"sync"
	"testing"
	"time"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// pollCounter counts the reconciles of each Database.
type pollCounter struct {
	mu     sync.Mutex
	byName map[string]int
}

// operator returns one that looks resources up by their IDs, and reports to p. It has no Secret,
// because reading one that is not cached is a request.
func (p *pollCounter) operator(poll time.Duration) operator {
	return func(l *ledger, mgr ctrl.Manager) error {
		return (&external.Reconciler[*api.Database, *provider.Database]{
			Options:   &external.Options{KeyPrefix: "test", Poll: poll, CreateWait: time.Second},
			Finalizer: ledgerFinalizer,
			Connect: func(_ context.Context, db *api.Database, _ *external.Session) (external.Client[*provider.Database], error) {
				p.mu.Lock()
				defer p.mu.Unlock()
				p.byName[db.Name]++
				return ledgerWithGet{l}, nil
			},
			ShouldDelete: func(*api.Database) bool { return true },
			Mutate:       func(context.Context, *api.Database, *provider.Database) error { return nil },
			SetStatus: func(_ context.Context, db *api.Database, found *provider.Database) error {
				db.Status.ID = found.ID
				return nil
			},
			ID: func(db *api.Database) string { return db.Status.ID },
		}).SetupWithManager(mgr)
	}
}

// polls returns how many Databases have been reconciled at least that often, and the sum for all.
func (p *pollCounter) polls(atLeast int) (objects, total int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, count := range p.byName {
		total += count
		if count >= atLeast {
			objects++
		}
	}
	return objects, total
}

// An event, like any other write, would count as a request.
func TestSettledPollCostsOneCallAndNoRequest(t *testing.T) {
	t.Parallel()
	size := 1000
	if testing.Short() {
		size = 20
	}
	const poll = time.Second
	creations := &pollCounter{byName: map[string]int{}}
	f := newFleet(t, creations.operator(time.Hour), true)
	f.measure(func() { f.grow(size) })
	f.stop()
	time.Sleep(2*time.Second + 2*poll) // an object settles two polls after CreateWait

	counter := &pollCounter{byName: map[string]int{}}
	awaitPolls := func(each int) {
		harness.Within(t, 5*time.Minute, "all are polled", func() bool {
			objects, _ := counter.polls(each)
			return objects == size
		})
	}
	callsBefore := f.calls.Load() - f.accounts.Load()
	f.operator = counter.operator(poll)
	f.start()

	// The first reconciles also ask for the IDs of the cluster and the account.
	awaitPolls(2)
	requests, accounts := f.requests.Load(), f.accounts.Load()
	awaitPolls(5)
	f.stop()
	f.stop = func() {}

	_, polls := counter.polls(0)
	expect.Equal(t, "requests to the API server", f.requests.Load()-requests, 0)
	expect.Equal(t, "calls of Account", f.accounts.Load()-accounts, 0)
	expect.Equal(t, "other calls", f.calls.Load()-f.accounts.Load()-callsBefore, int64(polls))
}
