// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/manager"
)

// A controller is on its manager's debug page from its creation until it stops, and again after a
// restart. An unmanaged controller is there only while it runs.
//
// The test is not in package controller, because creating a page makes all unmanaged controllers
// of the process record their reconciles.
func TestWhenAControllerIsOnTheDebugPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
		mgr, mgrWithoutPage := newFakeManager(t), newFakeManager(t)
		mgr.config.DebugPage = page
		addController := func(to manager.Manager, name string) error {
			return ControllerManagedBy(to).Named(name).For(&corev1.Pod{}).Complete(mgr.reconciler())
		}

		twoWorkers := controller.Options{Reconciler: mgr.reconciler(), MaxConcurrentReconciles: 2}
		unmanaged, err := controller.NewUnmanaged("unmanaged", twoWorkers)
		must(t, err)
		must(t, addController(mgr, "managed"))

		// These two must never be on the page.
		must(t, addController(mgrWithoutPage, "foreign"))
		foreign := mgrWithoutPage.added[0]
		err = addController(stoppedManager{mgr}, "refused")
		expect.Equal(t, "error of the stopped manager", fmt.Sprint(err), "stopped")

		expect.Equal(t, "before the start", workersShown(t, page), []string{"managed=0"})

		mgr.added = append(mgr.added, unmanaged, foreign) // so that mgr.start runs them too
		for _, run := range []string{"first run", "second run"} {
			stop := mgr.start()
			expect.Equal(t, "during the "+run, workersShown(t, page), []string{"managed=1", "unmanaged=2"})

			stop()
			expect.Equal(t, "after the "+run, workersShown(t, page), nil)
		}
	})
}

// stoppedManager refuses every runnable.
type stoppedManager struct{ *fakeManager }

func (stoppedManager) Add(manager.Runnable) error { return errors.New("stopped") }

// workersShown returns "name=number of workers" for each controller on the page.
func workersShown(t *testing.T, page *debugpage.Page) (shown []string) {
	t.Helper()
	response := httptest.NewRecorder()
	page.ServeHTTP(response, httptest.NewRequest(http.MethodGet, debugpage.Path+"?format=json", nil))

	var content struct{ Controllers []debugpage.Controller }
	must(t, json.Unmarshal(response.Body.Bytes(), &content))
	for _, c := range content.Controllers {
		shown = append(shown, fmt.Sprintf("%s=%d", c.Name, c.Workers))
	}
	return shown
}
