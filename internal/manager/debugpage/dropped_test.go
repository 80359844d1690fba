// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// Wherever the record lacks something, the page says so.
func TestPageSaysWhatWasDropped(t *testing.T) {
	huge := run(time.Now(), 0, "done", []debugpage.Cause{
		{Event: "updated", Kind: "Pod", Object: "p", Fields: []string{"spec"}, DroppedFields: 5, Count: 1},
		{Event: "others", Count: 2},
	})
	huge.DroppedBefore, huge.DroppedWrites = 37, 4
	quiet := run(time.Now(), 0, "done", nil) // it would be folded with huge if there were no gap
	page := newPage(debugpage.Process{}, debugpage.Controller{
		Name: "a", Workers: 1, Dropped: 9, DroppedFailing: 1,
		Objects: []debugpage.Object{{Name: "web", MayLackRuns: true, Runs: []debugpage.Run{quiet, huge}}},
	})

	contains(t, words(page, "a/web"),
		"37 runs dropped here", "and 5 dropped fields", "and 2 dropped events", "and 4 dropped writes", "Earlier runs may be missing")
	contains(t, getHTML(page, "a/web"), `<tr class="gap"><td colspan="5">… 37 runs dropped here`)
	contains(t, words(page, "a/other"), "the record was dropped", "has dropped 9 records")
	contains(t, words(page, overviewPath), "has dropped 9 records", "Problems may be missing")
	lacks(t, words(page, overviewPath), "No problems")
	lacks(t, words(pageOf(), "a/other"), "dropped")
}

// A page that is not found is a whole page, with a way back and the search box.
func TestUnknownPathsLeadOn(t *testing.T) {
	wantLinks := map[string]string{
		"pod?q=web":                     `href="/debug/controllers/replicaset?q=web">replicaset`,
		"replicaset/default/none?q=web": `href="/debug/controllers/replicaset?q=web">Back`,
	}
	for path, wantLink := range wantLinks {
		answer := get(samplePage(), path, "text/html")

		expect.Equal(t, "status of "+path, answer.Code, http.StatusNotFound)
		contains(t, answer.Body.String(), wantLink, `<input type="search" name="q" value="web"`)
		contains(t, get(samplePage(), path, "application/json").Body.String(), `"error": "`)
	}
}

// The search and the order survive the way to an object and back.
func TestLinksKeepTheSearch(t *testing.T) {
	const query, escapedQuery = "?q=big&sort=last", "?q=big&amp;sort=last"
	page := samplePage()

	contains(t, getHTML(page, query), `href="/debug/controllers/replicaset/default/big`+escapedQuery+`"`)
	contains(t, getHTML(page, "replicaset/default/big"+query), `href="/debug/controllers/replicaset`+escapedQuery+`">Back`)
	contains(t, getHTML(page, "replicaset"+query), `href="/debug/controllers/`+escapedQuery+`">Back`)
}

func TestTimesHaveAZone(t *testing.T) {
	page := samplePage()

	contains(t, words(page, "replicaset/default/web"), "Times are in UTC.")
	contains(t, getHTML(page, overviewPath), " UTC</time>")
}

// A long list of names is folded, and ?all=1 shows each of them.
func TestAllShowsEachName(t *testing.T) {
	const pods = 100
	scaled := run(time.Now(), 0, "done", nil)
	for i := range pods {
		scaled.Causes = append(scaled.Causes, debugpage.Cause{Event: "deleted", Kind: "Pod", Object: fmt.Sprintf("x/old-%02d", i), Count: 1})
		scaled.Writes = append(scaled.Writes, debugpage.Write{Verb: "create", Kind: "Pod", Object: fmt.Sprintf("x/new-%02d", i), Count: 1})
	}
	page := pageOf(debugpage.Object{Name: "x/web", Runs: []debugpage.Run{scaled}})
	countNames := func(text string) int { return len(regexp.MustCompile(`(old|new)-\d\d`).FindAllString(text, -1)) }

	expect.Equal(t, "names in the text", countNames(words(page, "a/x/web")), 6)
	expect.Equal(t, "names in the text with all=1", countNames(words(page, "a/x/web?all=1")), 2*pods)
	expect.Equal(t, "names in the HTML", countNames(getHTML(page, "a/x/web")), 2*pods)
	expect.Equal(t, "open folds with all=1", strings.Count(getHTML(page, "a/x/web?all=1"), " open>"), 2)
}

// Folding keeps fields and authors, and never moves a run into a row that is minutes old.
func TestFoldingLosesNoCause(t *testing.T) {
	updateAt := func(ago time.Duration, field string, own int) debugpage.Run {
		cause := debugpage.Cause{Event: "updated", Kind: "Pod", Object: "web", Fields: []string{field}, Count: 1, Own: own}
		return run(time.Now().Add(-ago), 0, "done", []debugpage.Cause{cause})
	}
	page := pageOf(debugpage.Object{Name: "web", Runs: []debugpage.Run{
		updateAt(5*time.Minute, "status.a", 1), updateAt(5*time.Minute, "status.b", 0), updateAt(0, "status.c", 0),
	}})

	got := words(page, "a/web")

	contains(t, got, "status.a (own write)", "status.b", "status.c", "and 1 more run like this one")
	expect.Equal(t, "rows", strings.Count(got, "done"), 2)
}

// reporterWithDeletions is a controller whose cache lacks the objects with "gone" in their names.
type reporterWithDeletions struct{ reporter }

func (*reporterWithDeletions) AbsenceCheck() func(types.NamespacedName) bool {
	return func(name types.NamespacedName) bool { return strings.Contains(name.Name, "gone") }
}

// Among many objects, the one that has just changed comes first, although all others have been
// polled or deleted since.
func TestChangedObjectIsAtTheTop(t *testing.T) {
	runAt := func(ago time.Duration, event string) debugpage.Run {
		return run(time.Now().Add(-ago), 0, "done", []debugpage.Cause{{Event: event, Count: 1}})
	}
	start := runAt(time.Hour, "start")
	objects := []debugpage.Object{{Name: "x/zebra", Runs: []debugpage.Run{start, runAt(time.Minute, "updated")}}}
	for i := range 100 {
		objects = append(objects,
			debugpage.Object{Name: fmt.Sprint("x/gone-", i), Runs: []debugpage.Run{start, runAt(30*time.Second, "deleted")}},
			debugpage.Object{Name: fmt.Sprint("x/polled-", i), Runs: []debugpage.Run{start, runAt(0, "requeue")}})
	}
	page := newPage(debugpage.Process{})
	page.Show(&reporterWithDeletions{reporter{debugpage.Controller{Name: "a", Workers: 1, Objects: objects}}}, true)

	contains(t, words(page, overviewPath), "Order: problems first", "STATE x/zebra")
	lacks(t, words(page, overviewPath), "x/gone")
	contains(t, words(page, "a?sort=last"), "Order: the latest run first.", "STATE x/polled")
	contains(t, words(page, "a?sort=name"), "Order: by name.", "STATE x/gone-0")
	contains(t, getHTML(page, "a?sort=last"), `aria-sort="descending"><a id="controller:a:3" href="?sort=-last#controller:a:3">Last run`)
}

// Where the overview has room, it still leaves deleted objects to the controller's page and the
// search, unless they need attention.
func TestOverviewOnlyCountsDeletedObjects(t *testing.T) {
	done := []debugpage.Run{successfulRun()}
	objects := []debugpage.Object{
		{Name: "x/web", Runs: done},
		{Name: "x/gone-but-running", Runs: done, RunningSince: time.Now()},
	}
	for i := range 20 {
		objects = append(objects, debugpage.Object{Name: fmt.Sprint("x/gone-for-good-", i), Runs: done})
	}
	page := newPage(debugpage.Process{})
	page.Show(&reporterWithDeletions{reporter{debugpage.Controller{Name: "a", Workers: 1, Objects: objects}}}, true)

	for _, path := range []string{overviewPath, overviewPath + "?sort=name"} {
		contains(t, words(page, path), "x/web", "x/gone-but-running", "and 20 more, including 20 deleted")
		lacks(t, words(page, path), "x/gone-for-good")
	}
	contains(t, words(page, "a"), "x/gone-for-good-19")
	contains(t, words(page, overviewPath+"?q=good"), "x/gone-for-good-19")

	page.Show(&reporterWithDeletions{reporter{debugpage.Controller{Name: "b", Workers: 1, Objects: objects[2:]}}}, true)
	contains(t, words(page, overviewPath), "20 deleted objects")
	contains(t, getHTML(page, overviewPath), `href="/debug/controllers/b">20 deleted objects`)
}
