// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/manager/debugpage"
)

func TestWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		waits := run(time.Now(), 0, "done", []debugpage.Cause{{Event: "created", Kind: "Site", Object: "x/web", Count: 1}})
		waits.Waiting = "SecretMissing: Secret <b> does not exist"
		polls := waits
		polls.Result = "requeue after 1m0s"
		page := pageOf(
			debugpage.Object{Name: "x/polls", Runs: []debugpage.Run{polls}, NextRun: time.Now().Add(time.Minute)},
			debugpage.Object{Name: "x/ready", Runs: []debugpage.Run{waits, run(time.Now(), 0, "done", nil)}},
			debugpage.Object{Name: "x/web", Runs: []debugpage.Run{waits}},
		)
		for _, path := range []string{"", "a"} {
			contains(t, words(page, path), "No problems. WAITING OBJECT IN STATE x/polls a waiting: SecretMissing, next run in 60s "+
				"Secret <b> does not exist x/web a waiting: SecretMissing Secret <b> does not exist A ")
		}
		contains(t, words(page, "a/x/web"), "State: waiting: SecretMissing.", "created Site waiting SecretMissing: Secret <b> does not exist")
		contains(t, words(page, "a/x/polls"), "waiting, requeue after")
		contains(t, words(page, "a/x/ready"), "State: no run is planned.")
		contains(t, get(page, "", "text/html").Body.String(), `<a href="/debug/controllers/a/x/web">`, "Secret &lt;b&gt; does")
		if got := words(page, "?q=ready"); strings.Contains(got, "WAITING") {
			t.Errorf("an object that waits no more is listed: %s", got)
		}
	})
}

func TestQuietRunsAreFolded(t *testing.T) {
	updated := func(field string) []debugpage.Cause {
		return []debugpage.Cause{{Event: "updated", Kind: "Deployment", Object: "x/server", Fields: []string{field}, Count: 1}}
	}
	apply := debugpage.Write{Verb: "apply", Kind: "Deployment", Object: "x/db", Created: true, Count: 1}
	runs := []debugpage.Run{run(time.Now(), 0, "done", updated("spec.first"), apply)}
	for i := range 5 {
		runs = append(runs, run(time.Now(), 0, "done", updated(fmt.Sprint("status.n", i))))
	}
	runs = append(runs, failing("x/web", "broken").Runs...)
	page := pageOf(debugpage.Object{Name: "x/web", Runs: runs})
	got := words(page, "a/x/web")
	contains(t, got, "broken", "updated Deployment server done and 4 more runs", "spec.first", "created Deployment db", "?all=1")
	if strings.Contains(got, "status.n") {
		t.Errorf("the fields of folded runs are shown: %s", got)
	}
	contains(t, words(page, "a/x/web?all=1"), "status.n0", "status.n4")
	contains(t, words(page, "a/x/web?format=json"), "status.n0", "status.n4")
}
