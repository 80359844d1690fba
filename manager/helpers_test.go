// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// runOnFakeClock runs a subtest inside synctest.Test.
func runOnFakeClock(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// lifecycleWithElection returns the part of a manager that starts and stops runnables. It competes
// for lock with the default timing, and releases the lease when it stops.
func lifecycleWithElection(t *testing.T, lock leaderelection.Lock, gracePeriod time.Duration) *lifecycle {
	t.Helper()
	const releaseOnCancel = true
	return newLifecycle(logr.Discard(), background, gracePeriod, electionOn(t, lock, releaseOnCancel))
}

// recordingRunnable returns a runnable that needs leadership, and adds "start NAME" and "stop NAME"
// to events.
func recordingRunnable(name string, events *eventLog) *testRunnable {
	return &testRunnable{name: name, j: events}
}

// runnableStoppingIn returns a runnable that needs leadership, and takes the given time to stop.
func runnableStoppingIn(stopTime time.Duration, name string) *testRunnable {
	return &testRunnable{name: name, j: &eventLog{}, stops: stopTime}
}

// withoutElection makes a runnable run in every replica.
func withoutElection(r *testRunnable) Runnable { return replicaRunnable{r} }
