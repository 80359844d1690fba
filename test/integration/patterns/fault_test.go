// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/test/fault"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var plans = flag.Int("plans", 4, "how many plans TestFaults tries for each example; 0 means all")

// TestFaults runs each scenario once without faults, and then once for each plan. A plan is a
// fault, such as a crash or a lost response, at one request. Each run must end with the same
// objects as the first, and pass the scenario's Check. A failure prints the command that repeats
// its plan. To add a scenario, add a subtest. See also docs/faults.md.
//
// It is not parallel, because Explore needs the server for itself.
func TestFaults(t *testing.T) {
	harness.Need(t, harness.Snapshots)
	t.Run("backup", testBackupWithFaults)
	t.Run("restart", testRestartWithFaults)
	t.Run("account", testAccountWithFaults)
	t.Run("broker", func(t *testing.T) { testBrokerWithFaults(t, false) })
	t.Run("broker-claims", func(t *testing.T) { testBrokerWithFaults(t, true) })
}

// A Backup records the run of the next midnight, and does not repeat it if its Job is deleted.
func testBackupWithFaults(t *testing.T) {
	backup := newNightlyBackup("default", 1)
	start := time.Now().Add(48 * time.Hour) // after the creationTimestamp, which is real
	now := clocktesting.NewFakeClock(start)
	nextDay := func(context.Context, client.Client) error { now.Step(24 * time.Hour); return nil }
	scenario := fault.Scenario{
		Setup: func(mgr ctrl.Manager) error {
			r := &patterns.BackupReconciler{Client: mgr.GetClient(), Clock: now}
			return r.SetupWithManager(mgr)
		},
		Steps: []fault.Step{fault.Create(backup), nextDay},
		Reset: func() { now.SetTime(start) },
	}

	wantLastRun := start.Add(day).Truncate(day)
	wantJobs := 1
	if !testing.Short() { // each step takes five seconds without a fault, because a timer is set
		scenario.Steps = append(scenario.Steps, deleteJobs)
		wantJobs = 0
	}
	scenario.Check = func(ctx context.Context, c client.Client) error {
		var jobs batchv1.JobList
		if err := c.List(ctx, &jobs, client.InNamespace("default")); err != nil {
			return err
		}
		if len(jobs.Items) != wantJobs {
			return fmt.Errorf("got %d Jobs, want %d", len(jobs.Items), wantJobs)
		}

		var stored api.Backup
		if err := c.Get(ctx, client.ObjectKeyFromObject(backup), &stored); err != nil {
			return err
		}
		return checkEqual(stored.Status.LastRun.UTC(), wantLastRun.UTC())
	}

	explore(t, scenario)
}

// A Restart replaces each pod of a StatefulSet exactly once. The final objects cannot show that,
// so the test counts the pods that have ever existed.
func testRestartWithFaults(t *testing.T) {
	const replicas = 2
	set, restart := newStatefulSet("default", replicas), newRestart("default")
	restart.Spec.Job = new(simulatedJob("complete"))
	pods := watchPods(t, "default")

	explore(t, fault.Scenario{
		Setup: restartController(clock.RealClock{}),
		Steps: []fault.Step{fault.Create(set), fault.Create(restart)},
		Check: func(ctx context.Context, c client.Client) error {
			stored := set.DeepCopy()
			if err := c.Get(ctx, client.ObjectKeyFromObject(set), stored); err != nil {
				return err
			}
			// Some plans delete the Restart and create it again, which is a new restart.
			replacements := replicas * fault.TimesCreated(ctx, restart)
			return pods.check(stored, podCounts{created: replicas + replacements, ready: replicas})
		},
	})
}

// Explore reports a controller that retries an error forever. A terminal error that recurs because
// of RequeueAfter is no such retry.
func TestExploreAcceptsATerminalErrorWithATimer(t *testing.T) {
	harness.Need(t, harness.Snapshots)
	setup := func(mgr ctrl.Manager) error {
		r := reconcile.AsReconciler(mgr.GetClient(), terminalReconciler{mgr.GetClient()})
		return ctrl.NewControllerManagedBy(mgr).For(&api.Backup{}).Complete(r)
	}

	fault.Explore(t, env, fault.Scenario{
		Options: optionsFor("default"),
		Setup:   setup,
		Steps:   []fault.Step{fault.Create(newNightlyBackup("default", 1))},
		Plans:   1,
	})
}

// terminalReconciler always fails with a terminal error, and asks to run again a day later.
type terminalReconciler struct{ client.Client }

func (r terminalReconciler) Reconcile(ctx context.Context, backup *api.Backup) (ctrl.Result, error) {
	return keep.Status(ctx, r.Client, backup, func(context.Context, *api.Backup) (ctrl.Result, error) {
		return ctrl.Result{RequeueAfter: day}, reconcile.TerminalError(errors.New("all attempts have failed"))
	})
}

func deleteJobs(ctx context.Context, c client.Client) error {
	return c.DeleteAllOf(ctx, &batchv1.Job{}, client.InNamespace("default"), inBackground)
}

// explore runs a scenario in the namespace "default" only, so that its controllers do not see the
// objects of other tests.
func explore(t *testing.T, scenario fault.Scenario) {
	scenario.Options, scenario.Plans = optionsFor("default"), *plans
	fault.Explore(t, env, scenario)
}
