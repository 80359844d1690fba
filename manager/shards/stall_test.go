// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
)

// TestStallCheck runs with plain leader election and with shards.
func TestStallCheck(t *testing.T) {
	for _, count := range []int{0, 2} {
		t.Run(fmt.Sprint(count), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { checkStalls(newWorld(t, 1), count) }) })
	}
}

func checkStalls(w *world, count int) {
	blocked, release := context.WithCancel(w.Context())
	p := w.start("one", count, func(_ *manager.Options, o *shards.Options) {
		o.Setup = func(m manager.Manager) error {
			return ctrl.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).Complete(reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) {
				<-blocked.Done()
				return ctrl.Result{}, nil
			}))
		}
	})
	defer w.end(p)
	defer release()
	check := manager.StallCheck(p, time.Minute)
	// probe calls the check as a kubelet does, and compares its first failure.
	probe := func(times int, want string) {
		w.Helper()
		var err error
		for ; times > 0 && err == nil; times-- {
			time.Sleep(10 * time.Second) // virtual time
			begun := time.Now()
			if err = check(&http.Request{}); time.Since(begun) >= time.Second {
				w.Error("the probe has timed out")
			}
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			w.Errorf("got %v, want %s", err, want)
		}
	}
	fail := func(request string, how func(context.Context) error) {
		w.server.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			if strings.HasPrefix(r.String(), request) {
				return nil, how(r.HTTP.Context())
			}
			return serve()
		})
	}
	unavailable := func(context.Context) error { return servertest.Failure(http.StatusServiceUnavailable, "", "no") }
	probe(5, "<nil>")
	for _, down := range []func(context.Context) error{
		unavailable,
		func(context.Context) error { return errors.New("connection refused") },
		func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		fail("GET /readyz", down)
		probe(8, "<nil>")
	}
	w.server.Intercept(nil)
	probe(5, "<nil>") // the reconcile gets time to end
	probe(2, "reconciling 0-team/object")
	release()
	probe(8, "<nil>")
	fail(servertest.Watch+" configmaps", unavailable)
	w.server.Cut("configmaps")
	probe(9, "Kind=ConfigMap has been behind")
	check = manager.StallCheck(p, 0)
	probe(1, "invalid StallCheck limit 0s")
}
