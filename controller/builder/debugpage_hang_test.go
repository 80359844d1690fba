// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"context"
	"net/http"
	"net/http/httptest"
	"regexp"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

func waitForDatabase(ctx context.Context) { <-ctx.Done() }
func waitForStorage(ctx context.Context)  { <-ctx.Done() }

// The goroutine that the page names for a hanging reconcile is the one that the goroutine profile
// shows in that reconcile, also among other workers.
func TestDebugPageNamesTheGoroutineOfAHangingReconcile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
		mgr := newFakeManager(t)
		mgr.config.DebugPage = page
		work := map[string]func(context.Context){
			"waitForDatabase": waitForDatabase,
			"waitForStorage":  waitForStorage,
			"finishes":        func(context.Context) {},
		}
		requests := source.Func(func(_ context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
			for name := range work {
				queue.Add(reconcile.Request{Name: name})
			}
			return nil
		})
		must(t, ControllerManagedBy(mgr).Named("sites").WatchesRawSource(requests).
			WithOptions(controller.Options{MaxConcurrentReconciles: 5}).
			Complete(reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
				work[req.Name](ctx)
				return reconcile.Result{}, nil
			})))
		defer mgr.start()()
		synctest.Sleep(time.Minute)

		text := func(path string) string {
			response := httptest.NewRecorder()
			page.ServeHTTP(response, httptest.NewRequest(http.MethodGet, debugpage.Path+path, nil))
			return response.Body.String()
		}
		var profile strings.Builder
		must(t, pprof.Lookup("goroutine").WriteTo(&profile, 2))

		for _, name := range []string{"waitForDatabase", "waitForStorage"} {
			for _, path := range []string{"?q=" + name, "sites/" + name} {
				goroutine := regexp.MustCompile(`goroutine \d+`).FindString(text(path))
				_, stack, _ := strings.Cut("\n"+profile.String(), "\n"+goroutine+" [")
				stack, _, _ = strings.Cut(stack, "\n\n")
				expect.Contains(t, "stack of the goroutine that "+path+" names", stack, "builder."+name+"(")
			}
		}
		expect.Equal(t, "a finished reconcile has a goroutine", strings.Contains(text("sites/finishes?format=json"), "goroutine"), false)
	})
}
