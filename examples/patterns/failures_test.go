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

func reconcilers(t *testing.T, w *world) map[string]reconcile.Reconciler {
	unexpected := func() error {
		t.Errorf("the work was done although %q has failed", w.failing)
		return nil
	}
	return map[string]reconcile.Reconciler{
		"agent":   &Agent{Client: w, SetPods: func(context.Context, types.NamespacedName, []corev1.Pod) error { return unexpected() }},
		"gateway": &Gateway{w, func(context.Context, map[string]Backend) error { return unexpected() }},
		"backup":  &BackupReconciler{w, atNoon},
		"restart": &RestartReconciler{w, atNoon},
		"token":   &TokenReconciler{w, atNoon},
		"route":   &RouteReconciler{w},
		"copier":  &SecretCopier{w, "b"},
		"remote":  hubOf(w, w),
	}
}

func TestFailedCallIsReturnedAndEndsTheWrites(t *testing.T) {
	for _, c := range []struct {
		reconciler string
		objects    objects
		calls      string
	}{
		{"agent", objects{&api.Trace{ObjectMeta: named("web")}}, "get Trace, list PodList"},
		{"gateway", objects{route("web", "h")}, "list RouteList, get Secret, list EndpointSliceList"},
		{"route", objects{route("web", "h")}, "get Route, list RouteList"},
		{"backup", objects{daily(), job("web-1", batchv1.JobFailed)}, "get Backup, list JobList, create Job, delete Job"},
		{"restart", objects{restartIn("Preparing", time.Minute)}, "get Restart, get Job, list PodList, create Job"},
		{"restart", objects{restartIn("Planning", time.Minute), pair()}, "get StatefulSet, list PodList"},
		{"restart", objects{restartIn("Deleting", time.Minute), pair(), member("p"), member("q")}, "get StatefulSet, list PodList, delete Pod"},
		{"restart", objects{restartIn("Starting", 0)}, "get Pod"},
		{"token", objects{&api.Token{ObjectMeta: named("web")}}, "get Token, get Secret, create Secret"},
		{"remote", objects{remoteApp(), kubeconfig()}, "get RemoteApp, get ConfigMap, create ConfigMap, list DeploymentList"},
		{"remote", objects{beingDeleted(remoteApp()), kubeconfig(), anchor()}, "get ConfigMap, delete ConfigMap"},
		{"copier", nil, "get Namespace"},
	} {
		for call := range strings.SplitSeq(c.calls, ", ") {
			w, writes := newWorld(t, c.objects...), 0
			w.failing = call
			w.before = func(next string) {
				if next == call {
					writes = len(w.writes)
				}
			}
			_, err := reconcilers(t, w)[c.reconciler].Reconcile(t.Context(), request)
			if !errors.Is(err, errInjected) || len(w.writes) > writes {
				t.Errorf("%s, %s: got %v, and then the writes %q", c.reconciler, call, err, w.writes[writes:])
			}
		}
	}
}

func TestDeletedObjectStartsNothing(t *testing.T) {
	for name, all := range map[string]objects{
		"backup":  {beingDeleted(daily())},
		"restart": {beingDeleted(restartIn("Preparing", time.Minute))},
		"token":   {beingDeleted(&api.Token{ObjectMeta: named("web")})},
		"route":   nil, "remote": nil, "copier": nil,
	} {
		for _, w := range []*world{newWorld(t), newWorld(t, all...)} {
			result, err := reconcilers(t, w)[name].Reconcile(t.Context(), request)
			if err != nil || !result.IsZero() || w.writes != nil {
				t.Errorf("%s: got %v, %v and the writes %q", name, result, err, w.writes)
			}
		}
	}
}

func TestSetupFailsWithoutTheKinds(t *testing.T) {
	options := ctrl.Options{Scheme: runtime.NewScheme(), Metrics: metricsserver.Options{BindAddress: "0"}}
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
	for _, r := range []RemoteAppReconciler{{Poll: time.Second}, {Timeout: time.Second}} {
		wantEqual(t, "the error names the fields", strings.Contains(fmt.Sprint(r.SetupWithManager(mgr)), "Poll and Timeout"), true)
	}
}
