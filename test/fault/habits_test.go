// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// habit is something that operators do, with the plan that is hardest to judge for it.
type habit struct {
	name, plan string
	more       []Step // after an App was created
	setup      func(ctrl.Manager) error
	want       string // in the report; empty if the operator is correct
}

const (
	firstStatus  = " update apps.example.com/status default/one #1"
	firstRestart = " update replicationcontrollers default/web #1 of step 2"
)

var habits = []habit{
	{name: "slow reconcile", plan: serverError + firstStatus, setup: requeuing(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		err := setPhase(ctx, c, app, "Ready")
		if err != nil {
			time.Sleep(8 * settle) // longer than Explore waits for anything but a reconcile
		}
		return 0, err
	})},
	{name: "retry after an hour", plan: serverError + firstStatus, setup: requeuing(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		if setPhase(ctx, c, app, "Ready") != nil {
			return time.Hour, nil
		}
		return 0, nil
	})},
	{name: "poll with a heartbeat and an idle update", plan: endsAfter + firstStatus, setup: requeuing(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		return settle / 2, errors.Join(c.Update(ctx, app), setMessage(ctx, c, app, time.Now().String()))
	})},
	{name: "poll that counts", plan: endsAfter + firstStatus, setup: requeuing(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		return settle / 2, setMessage(ctx, c, app, app.Status.Message+"|")
	})},
	{name: "conflict left to the next event", plan: conflict + firstStatus, setup: func(mgr ctrl.Manager) error {
		return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
			if err := setPhase(ctx, c, app, "Ready"); !apierrors.IsConflict(err) {
				return err
			}
			return nil
		})
	}},
	{name: "trace of a state, with lost events", plan: "lost events: apps.example.com in step 1", more: []Step{paint("one", "blue")}, setup: remembersRed},
	{name: "trace of a state that is skipped", plan: "skipped state: apps.example.com in step 1", more: []Step{paint("one", "blue")}, setup: remembersRed},
	{name: "error until a later step", plan: "process away: controllers in step 2", more: []Step{paint("one", "blue")},
		setup: requeuing(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
			if app.Spec.Color == "red" {
				return 0, errors.New("out of red")
			}
			return 0, setPhase(ctx, c, app, "Ready")
		})},
	{name: "loop after an error", plan: serverError + firstStatus, want: "a write is repeated for ever", setup: func(mgr ctrl.Manager) error {
		failures := 0
		return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
			if failures == 0 && setPhase(ctx, c, app, "Ready") == nil {
				return nil
			}
			failures++
			return setMessage(ctx, c, app, fmt.Sprint("failure ", failures))
		})
	}},
	{name: "pods restarted", plan: serverError + firstRestart, more: []Step{paint("one", "blue")}, setup: restartsPods(true)},
	{name: "restart of pods forgotten", plan: serverError + firstRestart, more: []Step{paint("one", "blue")}, setup: restartsPods(false),
		want: "restartedAt did not change"},
	{name: "password copied", plan: "process ends after create secrets default #1", setup: twoSecrets(true)},
	{name: "password made twice", plan: "process ends after create secrets default #1", setup: twoSecrets(false),
		want: "secrets default/client: .data.password is not the same as secrets default/server: .data.password"},
	{name: "key of the process", plan: "restart: controllers in step 1", want: ".data.key changed", setup: func(mgr ctrl.Manager) error {
		key := rand.Text()
		return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
			child := newChild(app, "key")
			_, err := controllerutil.CreateOrUpdate(ctx, c, child, func() error { child.Data["key"] = key; return nil })
			return err
		})
	}},
}

// requeuing returns the Setup of a controller that only a new spec and its own RequeueAfter start.
func requeuing(do func(context.Context, client.Client, *App) (time.Duration, error)) func(ctrl.Manager) error {
	return func(mgr ctrl.Manager) error {
		return specsOnly(mgr).Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (result reconcile.Result, err error) {
			app := &App{}
			if err := mgr.GetClient().Get(ctx, req.NamespacedName, app); err != nil {
				return result, client.IgnoreNotFound(err)
			}
			result.RequeueAfter, err = do(ctx, mgr.GetClient(), app)
			return result, err
		}))
	}
}

func specsOnly(mgr ctrl.Manager) *builder.Builder {
	return appsOnly(mgr).WithEventFilter(predicate.GenerationChangedPredicate{})
}

func remembersRed(mgr ctrl.Manager) error {
	return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
		if app.Spec.Color == "red" {
			app.Status.Message = "has been red"
		}
		return setPhase(ctx, c, app, app.Spec.Color)
	})
}

// twoSecrets gives a server and its client the same password.
func twoSecrets(copies bool) func(ctrl.Manager) error {
	return requeuing(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		data := map[string][]byte{"password": []byte(rand.Text())}
		for _, name := range []string{"server", "client"} {
			secret := &corev1.Secret{}
			err := c.Get(ctx, client.ObjectKey{Namespace: app.Namespace, Name: name}, secret)
			if apierrors.IsNotFound(err) {
				err = c.Create(ctx, &corev1.Secret{ObjectMeta: newChild(app, name).ObjectMeta, Data: data})
			} else if copies {
				data = secret.Data
			}
			if err != nil {
				return 0, err
			}
		}
		return 0, nil
	})
}

// restartsPods writes the time into a pod template for each new color. Unless it is careful, it notes the color even if that fails.
func restartsPods(careful bool) func(ctrl.Manager) error {
	return requeuing(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		if app.Status.Phase == app.Spec.Color {
			return 0, nil
		}
		web := &corev1.ReplicationController{ObjectMeta: newChild(app, "web").ObjectMeta}
		_, err := controllerutil.CreateOrUpdate(ctx, c, web, func() error {
			web.Spec.Template = &corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web"}}}}
			web.Spec.Template.Labels = map[string]string{"app": "web"}
			web.Spec.Template.Annotations = map[string]string{"restartedAt": time.Now().Format(time.RFC3339)}
			return nil
		})
		if err != nil && careful {
			return 0, err
		}
		return 0, setPhase(ctx, c, app, app.Spec.Color)
	})
}

func scenarioOf(setup func(ctrl.Manager) error, more ...Step) Scenario {
	return Scenario{Options: ctrl.Options{Scheme: scheme}, Setup: setup, Steps: append([]Step{create("one", "red")}, more...), Settle: settle}
}

func TestHabits(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("each needs some seconds; TestDifferences has the comparisons")
	}
	for _, h := range habits {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			r, err := explore(t.Context(), server(t), scenarioOf(h.setup, h.more...), options{only: h.plan, say: silent})
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, f := range r.findings {
				got += f.describe(t.Name())
			}
			if !strings.Contains(got, h.want) || h.want == "" && got != "" {
				t.Errorf("want %q, got %s\n%s", h.want, r.summary(), got)
			}
		})
	}
}

// TestDifferenceBeforeTheFault has a value that is the same in the first two runs by chance.
func TestDifferenceBeforeTheFault(t *testing.T) {
	t.Parallel()
	runs := 0
	s := scenarioOf(childThenReady, remove("one"))
	s.Steps[0] = func(ctx context.Context, c client.Client) error {
		runs++
		return create("one", fmt.Sprint(runs > 2))(ctx, c)
	}
	r, err := explore(t.Context(), server(t), s, options{only: "process away: controllers in step 2", say: silent})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.findings) > 0 || runs != 3 {
		t.Errorf("after %d runs: %s", runs, r.summary())
	}
}

func TestErrorOfSetup(t *testing.T) {
	t.Parallel()
	_, err := explore(t.Context(), server(t), scenarioOf(func(ctrl.Manager) error { return errors.New("no index") }), options{say: silent})
	if want := "without any fault: the Setup fails: no index"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
