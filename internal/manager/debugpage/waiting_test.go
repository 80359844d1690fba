// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// A run is one reconcile. pageOf lists objects under a controller named "a", and words returns the
// plain text of a page with its whitespace collapsed.

// An object whose latest run waits for something is listed with the reason, but not as a problem.
func TestWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const message = "Secret <b> does not exist" // needs escaping in HTML
		waitingRun := successfulRun(debugpage.Cause{Event: "created", Kind: "Site", Object: "x/web", Count: 1})
		waitingRun.Waiting = "SecretMissing: " + message
		pollingRun := waitingRun
		pollingRun.Result = "requeue after 1m0s"
		inAMinute := time.Now().Add(time.Minute)
		page := pageOf(
			debugpage.Object{Name: "x/polls", Runs: []debugpage.Run{pollingRun}, NextRun: inAMinute},
			debugpage.Object{Name: "x/ready", Runs: []debugpage.Run{waitingRun, successfulRun()}},
			debugpage.Object{Name: "x/web", Runs: []debugpage.Run{waitingRun}},
		)

		for _, path := range []string{overviewPath, controllerPath} {
			containsInSequence(t, words(page, path),
				"No problems.",
				"WAITING",
				"OBJECT", "IN", "STATE",
				"x/polls", "a", "waiting: SecretMissing, next run in 60s", message,
				"x/web", "a", "waiting: SecretMissing", message,
				"A ", // the controller's heading, which shows that the table has no more rows
			)
		}
		contains(t, getHTML(page, overviewPath), ` href="/debug/controllers/a/x/web">`, "Secret &lt;b&gt; does")

		// An object's own page shows the wait both as its state and as the result of the run.
		webPage := words(page, "a/x/web")
		contains(t, webPage, "State: waiting: SecretMissing.")
		containsInSequence(t, webPage, "created Site", "waiting", "SecretMissing: "+message)
		contains(t, words(page, "a/x/polls"), "waiting, requeue after")

		// x/ready waited only in an earlier run.
		contains(t, words(page, "a/x/ready"), "State: no run is planned.")
		lacks(t, words(page, "?q=ready"), "WAITING")
	})
}

// Consecutive runs that neither wrote nor failed share one row, which has all their causes.
func TestQuietRunsAreFolded(t *testing.T) {
	runAfterChangeOf := func(field string) debugpage.Run {
		return successfulRun(debugpage.Cause{
			Event: "updated", Kind: "Deployment", Object: "x/server", Fields: []string{field}, Count: 1,
		})
	}

	// The history has one run that wrote, five that did nothing, and one that failed.
	writingRun := runAfterChangeOf("spec.first")
	writingRun.Writes = []debugpage.Write{{Verb: "apply", Kind: "Deployment", Object: "x/db", Created: true, Count: 1}}
	runs := []debugpage.Run{writingRun}
	for i := range 5 {
		runs = append(runs, runAfterChangeOf(fmt.Sprint("status.n", i)))
	}
	runs = append(runs, failing("x/web", "broken").Runs...)
	page := pageOf(debugpage.Object{Name: "x/web", Runs: runs})

	defaultView := words(page, "a/x/web")

	contains(t, defaultView, "spec.first", "created Deployment db")
	contains(t, defaultView, "status.n0", "status.n4 and 4 more runs", "?all=1")
	contains(t, defaultView, "broken")

	// The full list has a row for each run.
	lacks(t, words(page, "a/x/web?all=1"), "more runs")
	contains(t, words(page, "a/x/web?all=1"), "status.n0", "status.n4")
	contains(t, words(page, "a/x/web?format=json"), "status.n0", "status.n4")
}

// successfulRun returns a reconcile that has just ended without an error or a write.
func successfulRun(causes ...debugpage.Cause) debugpage.Run {
	return run(time.Now(), 0, "done", causes)
}
