// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"fmt"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// stateFunc is a controller whose state a test computes.
type stateFunc struct{ state func() debugpage.Controller }

func (f *stateFunc) State() debugpage.Controller { return f.state() }

// serveObjects serves the debug page of a controller, and returns the URL of that controller.
func serveObjects(t *testing.T, objects func() []debugpage.Object) string {
	page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	page.Show(&stateFunc{func() debugpage.Controller {
		return debugpage.Controller{Name: "sites", Workers: 1, Objects: objects()}
	}}, true)
	server := httptest.NewServer(page)
	t.Cleanup(server.Close)
	return server.URL + debugpage.Path + "sites"
}

// Sorted by Runs, the first numbers of the column descend, and a total is marked as one.
func TestRunsColumnReadsInOrder(t *testing.T) {
	now := time.Now()
	var objects []debugpage.Object
	for i, runs := range []struct{ recent, total int }{{0, 17}, {2, 90}, {0, 50}, {11, 11}, {7, 8}} {
		objects = append(objects, debugpage.Object{
			Name:   fmt.Sprint("default/web-", i),
			Runs:   []debugpage.Run{{Start: now, Last: now, Count: 1, Result: "done"}},
			Recent: debugpage.RunCount{Runs: runs.recent, Since: now.Add(-10 * time.Hour)}, // hours, so that the text stays the same
			Total:  debugpage.RunCount{Runs: runs.total, Since: now.Add(-20 * time.Hour)},
		})
	}
	browser := startChromium(t)
	browser.open(t, serveObjects(t, func() []debugpage.Object { return objects }))

	browser.follow(t, link("Runs"))

	column := browser.eval(t, "[...document.querySelectorAll('td[data-column=Runs]')].map(e => e.innerText).join(', ')")
	expect.Equal(t, "column", column, "11 in 10h, 7 in 10h, 2 in 10h, 0 (50 in 20h), 0 (17 in 20h)")
	expect.Contains(t, "page", browser.eval(t, visibleText), "total in parentheses")
	browser.screenshot(t, "runs")
}

// serveRuns serves the page of an object that has the 20 latest runs up to the number in newest.
// Each run is caused by a change to a field that has its number, such as spec.f07.
func serveRuns(t *testing.T, newest *atomic.Int32) string {
	started := time.Now()
	return serveObjects(t, func() []debugpage.Object {
		web := debugpage.Object{Name: "default/web"}
		last := newest.Load()
		for i := max(1, last-19); i <= last; i++ {
			at := started.Add(time.Duration(i) * time.Second)
			fields := []string{fmt.Sprintf("spec.f%02d", i), "spec.image", "spec.replicas"}
			web.Runs = append(web.Runs, debugpage.Run{
				Start: at, Last: at, Count: 1, Result: "done", Notable: true,
				Causes: []debugpage.Cause{{Event: "updated", Kind: "Site", Object: web.Name, Fields: fields, Count: 1}},
			})
		}
		return []debugpage.Object{web}
	}) + "/default/web"
}

// runRow returns a JavaScript expression for the row of a run of serveRuns.
func runRow(number int) string {
	return fmt.Sprintf("[...document.querySelectorAll('tr')].find(e => e.innerText.includes('spec.f%02d'))", number)
}

func TestRowThatIsBeingReadStaysInPlace(t *testing.T) {
	browser := startChromium(t)
	browser.resize(t, 1200)

	tests := map[string]struct {
		runs    int32
		reading int    // the number of the run
		action  string // of the reader
	}{
		"after scrolling":                     {runs: 17, reading: 10, action: "scrollTo(0, 300)"},
		"at the end, while old runs drop out": {runs: 20, reading: 6, action: "scrollTo(0, 1e6)"},
		"with the focus, on a page that fits": {runs: 3, reading: 2, action: runRow(2) + ".querySelector('summary').focus()"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var newest atomic.Int32
			newest.Store(tc.runs)
			browser.open(t, serveRuns(t, &newest))
			browser.eval(t, tc.action)
			expect.Equal(t, "the row is in view", browser.isInView(t, runRow(tc.reading)), true)
			browser.eval(t, "window.topBefore = "+runRow(tc.reading)+".getBoundingClientRect().top")

			browser.await(t, visibleText, fmt.Sprintf("spec.f%02d", newest.Add(3)))
			browser.awaitRefresh(t) // one that changes nothing must not move the row either

			moved := browser.eval(t, "Math.trunc("+runRow(tc.reading)+".getBoundingClientRect().top - topBefore)")
			expect.Equal(t, "pixels that the row has moved", moved, "0")
			browser.screenshot(t, "reading")
		})
	}

	t.Run("but a reader at the top sees the new runs", func(t *testing.T) {
		var newest atomic.Int32
		newest.Store(17)
		browser.open(t, serveRuns(t, &newest))

		browser.await(t, visibleText, fmt.Sprint("spec.f", newest.Add(8)))

		expect.Equal(t, "the newest run is in view", browser.isInView(t, runRow(25)), true)
	})
}

// The notice of a paused page says how to resume, and each of those ways works.
func TestPausedPageSaysHowToResume(t *testing.T) {
	browser := startChromium(t)

	for advice, resume := range map[string]func(*testing.T){
		"click": func(t *testing.T) { browser.press(t, "document.querySelector('h1')")() },
		"press Escape": func(t *testing.T) {
			browser.call(t, "Input.dispatchKeyEvent", params{"type": "keyDown", "key": "Escape"})
		},
	} {
		t.Run(advice, func(t *testing.T) {
			p := startProgram(t)
			browser.open(t, p.url)
			browser.eval(t, "getSelection().selectAllChildren(document.querySelector('td a'))")
			p.fails.Store(true)
			browser.await(t, "notice.innerText", "The page is paused")
			expect.Contains(t, "notice", browser.eval(t, "notice.innerText"), advice)
			browser.screenshot(t, "paused")
			if t.Failed() {
				return
			}

			resume(t)

			browser.await(t, visibleText, "the disk is full")
		})
	}
}
