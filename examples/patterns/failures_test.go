// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// reconcilers returns each pattern's reconciler by name, with w as its cluster. The test fails if
// the agent or the gateway gets as far as its real work.
func reconcilers(t *testing.T, w *world) map[string]reconcile.Reconciler {
	unexpected := func() error {
		t.Errorf("the work was done although %q has failed", w.failing)
		return nil
	}

	return map[string]reconcile.Reconciler{
		"agent": &Agent{
			Client: w,
			SetPods: func(context.Context, types.NamespacedName, []corev1.Pod) error {
				return unexpected()
			},
		},
		"gateway": &Gateway{
			Client:  w,
			Publish: func(context.Context, map[string]Backend) error { return unexpected() },
		},
		"backup":  &BackupReconciler{w, atNoon},
		"restart": &RestartReconciler{w, atNoon},
		"token":   &TokenReconciler{w, atNoon},
		"route":   &RouteReconciler{w},
		"copier":  &SecretCopier{w, "b"},
		"remote":  hubOf(w, w),
	}
}

// When a call to the cluster fails, a reconciler must return the error, so that it is retried. It
// must not go on to create or delete anything, because it would act on incomplete knowledge.
func TestFailedCallIsReturnedAndEndsTheWrites(t *testing.T) {
	for _, c := range []struct {
		reconciler string
		objects    objects
		failing    []string // each of these calls fails in a run of its own
	}{
		{
			reconciler: "agent",
			objects:    objects{&api.Trace{ObjectMeta: named("web")}},
			failing:    []string{"get Trace", "list PodList"},
		},
		{
			reconciler: "gateway",
			objects:    objects{route("web", "h")},
			failing:    []string{"list RouteList", "get Secret", "list EndpointSliceList"},
		},
		{
			reconciler: "route",
			objects:    objects{route("web", "h")},
			failing:    []string{"get Route", "list RouteList"},
		},
		{
			reconciler: "backup",
			objects:    objects{daily(), job("web-1", batchv1.JobFailed)},
			failing:    []string{"get Backup", "list JobList", "create Job", "delete Job"},
		},
		{
			reconciler: "restart",
			objects:    objects{restartIn("Preparing", time.Minute)},
			failing:    []string{"get Restart", "get Job", "list PodList", "create Job"},
		},
		{
			reconciler: "restart",
			objects:    objects{restartIn("Planning", time.Minute), pair()},
			failing:    []string{"get StatefulSet", "list PodList"},
		},
		{
			reconciler: "restart",
			objects: objects{
				restartIn("Deleting", time.Minute), pair(), member("p"), member("q"),
			},
			failing: []string{"get StatefulSet", "list PodList", "delete Pod"},
		},
		{
			reconciler: "restart",
			objects:    objects{restartIn("Starting", 0)},
			failing:    []string{"get Pod"},
		},
		{
			reconciler: "token",
			objects:    objects{&api.Token{ObjectMeta: named("web")}},
			failing:    []string{"get Token", "get Secret", "create Secret"},
		},
		{
			reconciler: "remote",
			objects:    objects{remoteApp(), kubeconfig()},
			failing: []string{
				"get RemoteApp", "get ConfigMap", "create ConfigMap", "list DeploymentList",
			},
		},
		{
			reconciler: "remote",
			objects:    objects{beingDeleted(remoteApp()), kubeconfig(), anchor()},
			failing:    []string{"get ConfigMap", "delete ConfigMap"},
		},
		{
			reconciler: "copier",
			objects:    nil,
			failing:    []string{"get Namespace"},
		},
	} {
		for _, call := range c.failing {
			w := newWorld(t, c.objects...)
			w.failing = call
			writesUntilFailure := 0
			w.before = func(next string) {
				if next == call {
					writesUntilFailure = len(w.writes)
				}
			}

			_, err := reconcilers(t, w)[c.reconciler].Reconcile(t.Context(), request)

			laterWrites := w.writes[writesUntilFailure:]
			if !errors.Is(err, errInjected) || len(laterWrites) > 0 {
				t.Errorf("%s, %s: got %v, and then the writes %q; want %v, and none",
					c.reconciler, call, err, laterWrites, errInjected)
			}
		}
	}
}

// An object that is gone or is being deleted causes no write, no error and no timer. Each
// reconciler runs on an empty cluster, and on one with the objects in the table.
func TestDeletedObjectStartsNothing(t *testing.T) {
	for name, all := range map[string]objects{
		"backup":  {beingDeleted(daily())},
		"restart": {beingDeleted(restartIn("Preparing", time.Minute))},
		"token":   {beingDeleted(&api.Token{ObjectMeta: named("web")})},
		"route":   nil,
		"remote":  nil,
		"copier":  nil,
	} {
		for _, w := range []*world{newWorld(t), newWorld(t, all...)} {
			result, err := reconcilers(t, w)[name].Reconcile(t.Context(), request)
			if err != nil || !result.IsZero() || w.writes != nil {
				t.Errorf("%s: got %v, %v and the writes %q", name, result, err, w.writes)
			}
		}
	}
}

// A reconciler that cannot work must fail when it is set up, and not later.
func TestSetupFailsWithoutTheKinds(t *testing.T) {
	options := ctrl.Options{
		Scheme:  runtime.NewScheme(), // it has no kinds
		Metrics: metricsserver.Options{BindAddress: "0"},
	}
	mgr, err := ctrl.NewManager(servertest.New().Config(), options)
	must(t, err)

	for name, r := range reconcilers(t, newWorld(t)) {
		switch r := r.(type) {
		case *Gateway:
			continue // it has no kind of its own
		case *RouteReconciler:
			err = r.SetupWithManager(t.Context(), mgr)
		case interface{ SetupWithManager(ctrl.Manager) error }:
			err = r.SetupWithManager(mgr)
		}
		wantEqual(t, name+" fails", err != nil, true)
	}

	// The RemoteAppReconciler also needs both of its durations.
	for _, r := range []*RemoteAppReconciler{{Poll: time.Second}, {Timeout: time.Second}} {
		message := fmt.Sprint(r.SetupWithManager(mgr))
		namesFields := strings.Contains(message, "Poll and Timeout")
		wantEqual(t, "the error names the fields", namesFields, true)
	}
}
