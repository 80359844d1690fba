// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"errors"
	"flag"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/test/fault"
)

var plans = flag.Int("plans", 4, "how many plans TestFaults tries for each example; 0 means all")

// TestFaults is not parallel, because Explore needs the server for itself.
func TestFaults(t *testing.T) {
	t.Run("backup", func(t *testing.T) {
		backup := nightly("default", 1)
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
		wantJobs, wantRun := 1, start.Add(day).Truncate(day)
		if !testing.Short() { // each step takes five seconds without a fault, because a timer is set
			scenario.Steps, wantJobs = append(scenario.Steps, deleteJobs), 0
		}
		scenario.Check = func(ctx context.Context, c client.Client) error {
			var jobs batchv1.JobList
			if err := c.List(ctx, &jobs, client.InNamespace("default")); err != nil {
				return err
			}
			stored := nightly("default", 1)
			if err := c.Get(ctx, client.ObjectKeyFromObject(stored), stored); err != nil {
				return err
			}
			return errors.Join(want(len(jobs.Items), wantJobs), want(stored.Status.LastRun.UTC(), wantRun.UTC()))
		}
		explore(t, scenario)
	})

	t.Run("restart", func(t *testing.T) {
		set, restart := statefulSet("default", 2)
		restart.Spec.Job = new(jobSpec())
		pods := watchPods(t, "default")
		explore(t, fault.Scenario{
			Setup: restarter(clock.RealClock{}),
			Steps: []fault.Step{fault.Create(set), fault.Create(restart)},
			Check: func(ctx context.Context, c client.Client) error {
				stored := set.DeepCopy()
				if err := c.Get(ctx, client.ObjectKeyFromObject(set), stored); err != nil {
					return err
				}
				return pods.check(stored, 2+2*fault.TimesCreated(ctx, restart), 2)
			},
		})
	})
}

// A terminal error is not retried, although the timer of a schedule brings it up again.
func TestExploreAcceptsATerminalErrorWithATimer(t *testing.T) {
	setup := func(mgr ctrl.Manager) error {
		r := reconcile.AsReconciler(mgr.GetClient(), givesUp{mgr.GetClient()})
		return ctrl.NewControllerManagedBy(mgr).For(&api.Backup{}).Complete(r)
	}
	steps := []fault.Step{fault.Create(nightly("default", 1))}
	fault.Explore(t, env, fault.Scenario{Options: optionsFor("default"), Setup: setup, Steps: steps, Plans: 1})
}

type givesUp struct{ client.Client }

func (r givesUp) Reconcile(ctx context.Context, backup *api.Backup) (ctrl.Result, error) {
	return keep.Status(ctx, r.Client, backup, func(context.Context, *api.Backup) (ctrl.Result, error) {
		return ctrl.Result{RequeueAfter: day}, reconcile.TerminalError(errors.New("all attempts have failed"))
	})
}

func deleteJobs(ctx context.Context, c client.Client) error {
	return c.DeleteAllOf(ctx, &batchv1.Job{}, client.InNamespace("default"), client.PropagationPolicy(metav1.DeletePropagationBackground))
}

// explore keeps the controllers from the objects of earlier tests.
func explore(t *testing.T, scenario fault.Scenario) {
	scenario.Options, scenario.Plans = optionsFor("default"), *plans
	fault.Explore(t, env, scenario)
}
