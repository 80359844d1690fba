// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// link returns a JavaScript expression for the last link with the given text. On a controller's
// page, that is the one in the list of objects.
func link(text string) string {
	return fmt.Sprintf("[...document.links].findLast(a => a.textContent == %q)", text)
}

// firstRow is the name in the first row of the table that can be sorted.
const firstRow = "document.querySelector('table:has(th a) td')?.textContent"

const sortParameter = "new URLSearchParams(location.search).get('sort')"

func TestSorting(t *testing.T) {
	browser := startChromium(t)

	for _, width := range []int{360, 640, 1200} {
		t.Run(fmt.Sprintf("a second click reverses the order at %d pixels", width), func(t *testing.T) {
			browser.resize(t, width)
			browser.open(t, startProgram(t).url+"sites")

			browser.follow(t, link("Object"))
			expect.Equal(t, "order", browser.eval(t, sortParameter), "name")
			expect.Equal(t, "first row", browser.eval(t, firstRow), "default/web-00")

			browser.follow(t, link("Object"))
			expect.Equal(t, "order", browser.eval(t, sortParameter), "-name")
			expect.Equal(t, "first row after two clicks", browser.eval(t, firstRow), "default/web-14")
			expect.Equal(t, "aria-sort", browser.eval(t, link("Object")+".parentElement.ariaSort"), "descending")
			browser.screenshot(t, "reversed")
		})
	}

	t.Run("a search keeps the order", func(t *testing.T) {
		browser.open(t, startProgram(t).url+"sites?sort=-name")

		browser.tabTo(t, "e.name == 'q'")
		browser.call(t, "Input.insertText", params{"text": "web-0"})
		browser.follow(t, "document.querySelector('button')")

		expect.Equal(t, "query", browser.eval(t, "location.search"), "?q=web-0&sort=-name")
		expect.Equal(t, "first row", browser.eval(t, firstRow), "default/web-09")
	})

	t.Run("the list stays in view below many failures", func(t *testing.T) {
		p := startProgram(t)
		p.failing.Store(12)
		browser.open(t, p.url+"sites")

		browser.follow(t, link("Runs"))

		expect.Equal(t, "order", browser.eval(t, sortParameter), "runs")
		browser.awaitRefresh(t)
		expect.Equal(t, "the heading is in view", browser.isInView(t, link("Runs")), true)
		expect.Equal(t, "the first row is in view", browser.isInView(t, "document.querySelector('table:has(th a) td')"), true)
		browser.screenshot(t, "sorted")
	})
}

// A browser drops a click if the link is replaced between the press and the release.
func TestClickThatSpansARefreshOpensTheLink(t *testing.T) {
	browser := startChromium(t)
	browser.open(t, startProgram(t).url+"sites")

	release := browser.press(t, link("default/web-01"))
	browser.eval(t, "window.before = document.querySelector('main')")
	browser.await(t, "!before.isConnected || notice.innerText != ''", "true") // a refresh was due
	browser.navigateBy(t, release)

	expect.Equal(t, "title", browser.eval(t, "document.title"), "sites default/web-01")
}

func TestViewFollowsTheFocus(t *testing.T) {
	browser := startChromium(t)
	browser.resize(t, 1200)
	const last = "default/web-99" // by name
	focusOnTheLastRow := func(t *testing.T) *program {
		p := startProgram(t)
		p.objects.Store(100)
		browser.open(t, p.url+"sites")
		browser.eval(t, link(last)+".focus()")
		return p
	}

	t.Run("when its row moves to the top", func(t *testing.T) {
		p := focusOnTheLastRow(t)

		p.edited.Store(true)

		browser.await(t, firstRow, last)
		expect.Equal(t, "focus", browser.eval(t, "document.activeElement.innerText"), last)
		expect.Equal(t, "the focus is in view", browser.isInView(t, "document.activeElement"), true)
		browser.screenshot(t, "moved")
	})

	t.Run("unless the reader has scrolled away", func(t *testing.T) {
		p := focusOnTheLastRow(t)
		browser.eval(t, "scrollTo(0, 1000)")

		p.edited.Store(true)

		browser.await(t, firstRow, last)
		expect.Equal(t, "the focus is in view", browser.isInView(t, "document.activeElement"), false)
	})
}

// WCAG 2 asks for a contrast ratio of 4.5 for ordinary text.
func TestHintOfTheSearchBoxIsLegible(t *testing.T) {
	const contrast = `(box => {
		const linear = c => c <= .04045 ? c / 12.92 : ((c + .055) / 1.055) ** 2.4
		const luminance = color => {
			const [r, g, b] = color.match(/\d+/g).map(c => linear(c / 255))
			return .2126 * r + .7152 * g + .0722 * b
		}
		const both = [getComputedStyle(box, '::placeholder').color, getComputedStyle(box).backgroundColor].map(luminance)
		return (Math.max(...both) + .05) / (Math.min(...both) + .05)
	})(document.querySelector('input[type=search]'))`
	browser := startChromium(t)
	browser.open(t, startProgram(t).url)

	for _, scheme := range []string{"light", "dark"} {
		browser.call(t, "Emulation.setEmulatedMedia", params{"features": []params{{"name": "prefers-color-scheme", "value": scheme}}})

		ratio, err := strconv.ParseFloat(browser.eval(t, contrast), 64)
		must(t, err)
		if ratio < 4.5 {
			t.Errorf("contrast in %s mode: got %.1f, want at least 4.5", scheme, ratio)
		}
		browser.screenshot(t, scheme)
	}
}
