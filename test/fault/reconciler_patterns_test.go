// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

const (
	firstPodRestart     = " update replicationcontrollers default/web #1 of step 2"
	crashBetweenSecrets = "process ends after create secrets default #1"
)

var changeToBlue = []Step{paint("one", "blue")}

// reconcilerPatterns are common ways to write a controller, each with the fault under which it is
// hardest to tell a bug from correct behaviour. Every scenario begins by creating a red App.
var reconcilerPatterns = map[string]struct {
	setup       func(ctrl.Manager) error
	laterSteps  []Step
	plan        string // the fault to inject, and where
	wantFinding string // empty if the controller is correct
}{
	// Correct controllers.
	"slow reconcile":      {setup: onSpecChange(sleepsAfterError), plan: serverError + firstStatusUpdate},
	"retry after an hour": {setup: onSpecChange(retriesInAnHour), plan: serverError + firstStatusUpdate},
	"poll that counts":    {setup: onSpecChange(pollsAndCounts), plan: endsAfter + firstStatusUpdate},
	"poll with a heartbeat and an idle update": {
		setup: onSpecChange(pollsWithHeartbeat), plan: endsAfter + firstStatusUpdate,
	},
	"conflict left to the next event": {setup: ignoresConflicts, plan: conflict + firstStatusUpdate},
	"trace of a state, with lost events": {
		setup: remembersRed, laterSteps: changeToBlue, plan: "lost events: apps.example.com in step 1",
	},
	"trace of a state that is skipped": {
		setup: remembersRed, laterSteps: changeToBlue, plan: "skipped state: apps.example.com in step 1",
	},
	"error until a later step": {
		setup: onSpecChange(failsWhileRed), laterSteps: changeToBlue, plan: "process away: controllers in step 2",
	},
	"pods restarted": {
		setup: restartsPods(withoutBug), laterSteps: changeToBlue, plan: serverError + firstPodRestart,
	},
	"password copied": {setup: sharesPassword(withoutBug), plan: crashBetweenSecrets},

	// Controllers with a bug.
	"loop after an error": {
		setup: loopsAfterError, plan: serverError + firstStatusUpdate,
		wantFinding: "a write is repeated for ever",
	},
	"restart of pods forgotten": {
		setup: restartsPods(withBug), laterSteps: changeToBlue, plan: serverError + firstPodRestart,
		wantFinding: "restartedAt did not change",
	},
	"password made twice": {
		setup: sharesPassword(withBug), plan: crashBetweenSecrets,
		wantFinding: "secrets default/client: .data.password is not the same as " +
			"secrets default/server: .data.password",
	},
	"key of the process": {
		setup: generatesKeyAtStartup, plan: "restart: controllers in step 1",
		wantFinding: ".data.key changed",
	},
}

// Explore finds each bug, and blames no correct controller.
func TestReconcilerPatterns(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("each needs some seconds; TestDifferences has the comparisons")
	}
	for name, tc := range reconcilerPatterns {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			result := mustExplore(t, newAppScenario(tc.setup, tc.laterSteps...), options{only: tc.plan})

			if tc.wantFinding == "" {
				wantFindings(t, result, 0)
			} else {
				expect.Contains(t, "findings", describeFindings(t, result), tc.wantFinding)
			}
		})
	}
}

func sleepsAfterError(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
	err := setPhase(ctx, c, app, "Ready")
	if err != nil {
		time.Sleep(8 * settle) // longer than Explore waits for anything but a reconcile
	}
	return 0, err
}

func retriesInAnHour(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
	if setPhase(ctx, c, app, "Ready") != nil {
		return time.Hour, nil
	}
	return 0, nil
}

// pollPeriod is so short that the objects are never quiet for the time that ends a step.
const pollPeriod = settle / 2

func pollsWithHeartbeat(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
	return pollPeriod, errors.Join(c.Update(ctx, app), setMessage(ctx, c, app, time.Now().String()))
}

func pollsAndCounts(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
	return pollPeriod, setMessage(ctx, c, app, app.Status.Message+"|")
}

func failsWhileRed(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
	if app.Spec.Color == "red" {
		return 0, errors.New("out of red")
	}
	return 0, setPhase(ctx, c, app, "Ready")
}

// ignoresConflicts relies on the conflicting write to trigger another reconcile.
func ignoresConflicts(mgr ctrl.Manager) error {
	return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
		if err := setPhase(ctx, c, app, "Ready"); !apierrors.IsConflict(err) {
			return err
		}
		return nil
	})
}

// loopsAfterError writes a counter into the status, which triggers the next reconcile.
func loopsAfterError(mgr ctrl.Manager) error {
	failures := 0
	return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
		if failures == 0 && setPhase(ctx, c, app, "Ready") == nil {
			return nil
		}
		failures++
		return setMessage(ctx, c, app, fmt.Sprint("failure ", failures))
	})
}

func generatesKeyAtStartup(mgr ctrl.Manager) error {
	key := rand.Text()
	return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
		child := newChild(app, "key")
		_, err := controllerutil.CreateOrUpdate(ctx, c, child, func() error {
			child.Data["key"] = key
			return nil
		})
		return err
	})
}

// remembersRed records an intermediate state, which a controller may legitimately miss.
func remembersRed(mgr ctrl.Manager) error {
	return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
		if app.Spec.Color == "red" {
			app.Status.Message = "has been red"
		}
		return setPhase(ctx, c, app, app.Spec.Color)
	})
}

const withBug, withoutBug = true, false

// sharesPassword gives a server and its client the same password. With the bug, it does not reuse
// the password of a Secret that already exists.
func sharesPassword(hasBug bool) func(ctrl.Manager) error {
	return onSpecChange(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		data := map[string][]byte{"password": []byte(rand.Text())}
		for _, name := range []string{"server", "client"} {
			secret := &corev1.Secret{}
			err := c.Get(ctx, client.ObjectKey{Namespace: app.Namespace, Name: name}, secret)
			if apierrors.IsNotFound(err) {
				err = c.Create(ctx, &corev1.Secret{ObjectMeta: newChild(app, name).ObjectMeta, Data: data})
			} else if !hasBug {
				data = secret.Data
			}
			if err != nil {
				return 0, err
			}
		}
		return 0, nil
	})
}

// restartsPods writes the time into a pod template for each new color. With the bug, it records the
// color as handled even if that write fails.
func restartsPods(hasBug bool) func(ctrl.Manager) error {
	return onSpecChange(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		if app.Status.Phase == app.Spec.Color {
			return 0, nil
		}

		web := &corev1.ReplicationController{ObjectMeta: newChild(app, "web").ObjectMeta}
		_, err := controllerutil.CreateOrUpdate(ctx, c, web, func() error {
			web.Spec.Template = &corev1.PodTemplateSpec{}
			web.Spec.Template.Spec.Containers = []corev1.Container{{Name: "web", Image: "web"}}
			web.Spec.Template.Labels = map[string]string{"app": "web"}
			web.Spec.Template.Annotations = map[string]string{"restartedAt": time.Now().Format(time.RFC3339)}
			return nil
		})
		if err != nil && !hasBug {
			return 0, err
		}
		return 0, setPhase(ctx, c, app, app.Spec.Color)
	})
}

// A random value may by chance be equal in the two runs without a fault. If the third run differs
// before its fault is injected, the fault is not blamed, and the run is not repeated.
func TestDifferenceBeforeTheFault(t *testing.T) {
	t.Parallel()
	runs := 0
	scenario := newAppScenario(childThenReady, remove("one"))
	scenario.Steps[0] = func(ctx context.Context, c client.Client) error {
		runs++
		color := "red"
		if runs > 2 {
			color = "blue"
		}
		return create("one", color)(ctx, c)
	}

	result := mustExplore(t, scenario, options{only: "process away: controllers in step 2"})

	wantFindings(t, result, 0)
	expect.Equal(t, "runs", runs, 3)
}

func TestErrorOfSetup(t *testing.T) {
	t.Parallel()
	failingSetup := func(ctrl.Manager) error { return errors.New("no index") }

	_, err := explore(t.Context(), server(t), newAppScenario(failingSetup), options{say: silent})

	expect.Equal(t, "error", fmt.Sprint(err), "without any fault: the Setup fails: no index")
}
