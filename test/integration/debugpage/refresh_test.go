// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

const visibleText = "document.body.innerText"

// A program serves the debug page of the controller "sites", which has the objects web-00 to
// web-14, unless a test changes their number. The flags change its state.
type program struct {
	url string

	objects atomic.Int32
	failing atomic.Int32 // so many of the last objects have failed

	edited  atomic.Bool // the last object has had the latest run
	fails   atomic.Bool // the latest run of web-00 has failed
	dropped atomic.Bool // the record of web-00 is gone
	hangs   atomic.Bool // no request gets an answer
	started time.Time
}

func startProgram(t *testing.T) *program {
	p := &program{started: time.Now()}
	p.objects.Store(15)
	page := debugpage.New(func() debugpage.Process {
		return debugpage.Process{Cache: []cache.KindContents{{Kind: "Site", Form: "typed", Synced: true}}}
	})
	page.Show(p, true)

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if p.hangs.Load() {
			select {
			case <-req.Context().Done():
			case <-t.Context().Done():
			}
			return
		}
		page.ServeHTTP(w, req)
	}))
	t.Cleanup(server.Close)
	p.url = server.URL + debugpage.Path
	return p
}

func (p *program) State() debugpage.Controller {
	c := debugpage.Controller{Name: "sites", Workers: 1}
	for i := range p.objects.Load() {
		name := fmt.Sprintf("default/web-%02d", i)
		fields := []string{"metadata.annotations[example.com/last-applied-configuration]", "spec.image", "spec.replicas"}
		count := debugpage.RunCount{Runs: 1, Since: p.started}
		c.Objects = append(c.Objects, debugpage.Object{Name: name, Total: count, Runs: []debugpage.Run{{
			Start: p.started, Last: p.started, Count: 1, Result: "done",
			Causes: []debugpage.Cause{{Event: "updated", Kind: "Site", Object: name, Fields: fields, Count: 1}},
		}}})
	}

	for _, o := range c.Objects[len(c.Objects)-int(p.failing.Load()):] {
		o.Runs[0].Result, o.Runs[0].Error = "error", "the disk is full"
	}
	if p.edited.Load() {
		c.Objects[len(c.Objects)-1].Runs[0].Last = p.started.Add(time.Millisecond)
	}
	if p.fails.Load() {
		c.Objects[0].Runs[0].Result, c.Objects[0].Runs[0].Error = "error", "the disk is full"
	}
	if p.dropped.Load() {
		c.Objects, c.Dropped = c.Objects[1:], 1
	}
	return c
}

// awaitRefresh waits until the page has replaced its content.
func (c *chromium) awaitRefresh(t *testing.T) {
	t.Helper()
	c.eval(t, "window.before = document.querySelector('main')")
	c.await(t, "before.isConnected", "false")
}

// An open page shows the current state, or says that it doesn't.
func TestOpenPageIsNeverStaleInSilence(t *testing.T) {
	browser := startChromium(t)

	t.Run("text that is selected in the search box does not pause it", func(t *testing.T) {
		p := startProgram(t)
		browser.open(t, p.url+"?q=web")
		browser.tabTo(t, "e.name == 'q'")
		expect.Equal(t, "selected text", browser.eval(t, "getSelection()"), "web")

		p.fails.Store(true)

		browser.await(t, visibleText, "the disk is full")
	})

	t.Run("a selected name pauses it with a notice", func(t *testing.T) {
		p := startProgram(t)
		browser.open(t, p.url)
		browser.eval(t, "getSelection().selectAllChildren(document.querySelector('td a'))")

		p.fails.Store(true)

		browser.await(t, visibleText, "The page is paused")
		expect.Equal(t, "selected text", browser.eval(t, "getSelection()"), "default/web-00")

		browser.eval(t, "getSelection().empty()")
		browser.await(t, visibleText, "the disk is full")
		expect.Equal(t, "notice", browser.eval(t, "notice.innerText"), "")
	})

	t.Run("a program that hangs gets a notice", func(t *testing.T) {
		p := startProgram(t)
		browser.open(t, p.url)

		p.hangs.Store(true)

		browser.await(t, visibleText, "The program does not answer")
	})

	t.Run("a dropped record is not taken for a dead program", func(t *testing.T) {
		p := startProgram(t)
		browser.open(t, p.url+"sites/default/web-00")

		p.dropped.Store(true)

		browser.await(t, visibleText, "the record was dropped")
		expect.Equal(t, "notice", browser.eval(t, "notice.innerText"), "")
	})
}

func TestRefreshKeepsTheFocus(t *testing.T) {
	browser := startChromium(t)
	const focusedText = "document.activeElement.innerText"

	// The heading of the controller has the same address, and comes first.
	t.Run("on the second of two equal links, while rows appear above it", func(t *testing.T) {
		p := startProgram(t)
		browser.open(t, p.url)
		browser.tabTo(t, "e.innerText == 'and 7 more'")

		p.fails.Store(true)

		browser.await(t, visibleText, "the disk is full")
		expect.Equal(t, "focus", browser.eval(t, focusedText), "and 7 more")
	})

	t.Run("on an open fold", func(t *testing.T) {
		browser.open(t, startProgram(t).url+"sites/default/web-00")
		browser.tabTo(t, "e.tagName == 'SUMMARY'")
		browser.eval(t, "document.activeElement.click()")

		browser.awaitRefresh(t)

		expect.Equal(t, "focus", browser.eval(t, focusedText), "and 1 more field")
		expect.Contains(t, "page", browser.eval(t, visibleText), "spec.replicas")
	})

	t.Run("in the place of a row that is gone", func(t *testing.T) {
		p := startProgram(t)
		browser.open(t, p.url)
		browser.tabTo(t, "e.innerText == 'default/web-00'")

		p.dropped.Store(true)

		browser.await(t, visibleText, "has dropped 1 record")
		expect.Equal(t, "focus", browser.eval(t, focusedText), "default/web-01")
	})
}

// At any width, each text stays inside its cell, and the page needs no horizontal scrolling.
func TestTablesAreReadableAtEachWidth(t *testing.T) {
	const overflowing = `[document.documentElement, ...document.querySelectorAll('th, td')]
		.filter(e => e.scrollWidth > e.clientWidth).map(e => e.tagName + ' ' + e.innerText.slice(0, 20))`
	browser, p := startChromium(t), startProgram(t)
	p.fails.Store(true)

	for _, path := range []string{"", "sites?sort=slowest", "sites/default/web-00"} {
		browser.open(t, p.url+path)
		for _, width := range []int{360, 640, 641, 700, 770, 900, 1200} {
			browser.resize(t, width)

			expect.Equal(t, fmt.Sprintf("overflowing elements of %q at %d pixels", path, width), browser.eval(t, overflowing), "")
		}
	}
}
