// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// findChromium returns the path of the browser. Only the short form of the tests does without it.
func findChromium(t *testing.T) string {
	t.Helper()
	browser, err := exec.LookPath("chromium")
	if err != nil && testing.Short() {
		t.Skip("chromium is not installed: the debug page is not tested in a browser")
	}
	if err != nil {
		t.Fatalf("install chromium, or run the short form of the tests: %v", err)
	}
	return browser
}

func chromiumFlags(t *testing.T) []string {
	flags := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--user-data-dir=" + t.TempDir(),
	}
	if os.Geteuid() == 0 {
		flags = append(flags, "--no-sandbox")
	}
	return flags
}

// A chromium is a browser with one tab, driven through the DevTools protocol on a pair of pipes.
// The tests need only a few calls, and a driver such as chromedp would enter the module graph of
// everybody who imports envtest.
type chromium struct {
	commands, answers *os.File
	reader            *bufio.Reader
	lastID            int
	session           string // of the tab
	loads             int    // the pages that have finished loading
}

type params map[string]any

func startChromium(t *testing.T) *chromium {
	cmd := exec.CommandContext(t.Context(), findChromium(t), append(chromiumFlags(t), "--remote-debugging-pipe")...)
	itsInput, commands, err := os.Pipe()
	must(t, err)
	answers, itsOutput, err := os.Pipe()
	must(t, err)

	var complaints strings.Builder // such as "No usable sandbox"
	cmd.ExtraFiles, cmd.Stderr = []*os.File{itsInput, itsOutput}, &complaints
	cmd.Cancel, cmd.WaitDelay = commands.Close, patience // it quits when its input ends
	must(t, cmd.Start(), itsInput.Close(), itsOutput.Close())
	t.Cleanup(func() {
		err := cmd.Wait() // always an error, because the context is canceled
		if t.Failed() {
			t.Logf("chromium: %v\n%s", err, &complaints)
		}
		must(t, answers.Close())
	})

	c := &chromium{commands: commands, answers: answers, reader: bufio.NewReader(answers)}
	var tab struct{ TargetID, SessionID string }
	must(t, json.Unmarshal(c.call(t, "Target.createTarget", params{"url": "about:blank"}), &tab))
	must(t, json.Unmarshal(c.call(t, "Target.attachToTarget", params{"targetId": tab.TargetID, "flatten": true}), &tab))
	c.session = tab.SessionID
	c.call(t, "Page.enable", params{})
	return c
}

// call sends a command and returns its result. Each message ends with a zero byte.
func (c *chromium) call(t *testing.T, method string, p params) json.RawMessage {
	t.Helper()
	c.lastID++
	command := params{"id": c.lastID, "method": method, "params": p}
	if c.session != "" {
		command["sessionId"] = c.session
	}
	message, err := json.Marshal(command)
	must(t, err)
	_, err = c.commands.Write(append(message, 0))
	must(t, err, c.answers.SetReadDeadline(time.Now().Add(patience)))

	for {
		message, err := c.reader.ReadBytes(0)
		must(t, err)
		var answer struct {
			ID            int
			Method        string // of an event
			Result, Error json.RawMessage
		}
		must(t, json.Unmarshal(message[:len(message)-1], &answer))

		if answer.Error != nil {
			t.Fatalf("%s: %s", method, answer.Error)
		}
		if answer.Method == "Page.loadEventFired" {
			c.loads++
		}
		if answer.ID == c.lastID { // otherwise it is an event
			return answer.Result
		}
	}
}

// eval returns the value of a JavaScript expression as text.
func (c *chromium) eval(t *testing.T, expression string) string {
	t.Helper()
	var answer struct {
		Result           struct{ Value string }
		ExceptionDetails json.RawMessage
	}
	must(t, json.Unmarshal(c.call(t, "Runtime.evaluate", params{"expression": "String(" + expression + ")"}), &answer))
	if answer.ExceptionDetails != nil {
		t.Fatalf("%s: %s", expression, answer.ExceptionDetails)
	}
	return answer.Result.Value
}

// await waits until the value of an expression contains want.
func (c *chromium) await(t *testing.T, expression, want string) {
	t.Helper()
	harness.EventuallyWithin(t, patience, expression, func() error {
		if got := c.eval(t, expression); !strings.Contains(got, want) {
			return fmt.Errorf("got %q, want %q in it", got, want)
		}
		return nil
	})
}

func (c *chromium) open(t *testing.T, url string) {
	t.Helper()
	c.call(t, "Page.navigate", params{"url": url})
	c.await(t, "location.href + ' ' + document.readyState", url+" complete")
}

// pressTab moves the focus as the keyboard does. In a text box, that selects the text.
func (c *chromium) pressTab(t *testing.T) {
	t.Helper()
	for _, event := range []string{"keyDown", "keyUp"} {
		c.call(t, "Input.dispatchKeyEvent", params{"type": event, "key": "Tab", "windowsVirtualKeyCode": '\t'})
	}
}

// tabTo presses Tab until a JavaScript condition holds for e, the element with the focus.
func (c *chromium) tabTo(t *testing.T, condition string) {
	t.Helper()
	const maxPresses = 100
	for range maxPresses {
		c.pressTab(t)
		if c.eval(t, "(e => "+condition+")(document.activeElement)") == "true" {
			return
		}
	}
	t.Fatalf("the Tab key reaches no element with %s", condition)
}

// resize gives the window a width, and a height of 600 pixels.
func (c *chromium) resize(t *testing.T, width int) {
	t.Helper()
	c.call(t, "Emulation.setDeviceMetricsOverride", params{"width": width, "height": 600, "deviceScaleFactor": 1, "mobile": false})
}

// isInView reports whether the element that a JavaScript expression returns is visible in the window.
func (c *chromium) isInView(t *testing.T, element string) bool {
	t.Helper()
	return c.eval(t, "(r => r.height > 0 && r.top >= 0 && r.bottom <= innerHeight)("+element+".getBoundingClientRect())") == "true"
}

// press scrolls to an element, and presses the mouse button on it until release is called.
func (c *chromium) press(t *testing.T, element string) (release func()) {
	t.Helper()
	c.eval(t, element+".scrollIntoView({block: 'nearest'})")
	var box struct{ X, Y, Width, Height float64 }
	must(t, json.Unmarshal([]byte(c.eval(t, "JSON.stringify("+element+".getBoundingClientRect())")), &box))
	if box.Width == 0 {
		t.Fatalf("%s is hidden", element)
	}

	send := func(event string) {
		c.call(t, "Input.dispatchMouseEvent", params{
			"type": event, "x": box.X + box.Width/2, "y": box.Y + box.Height/2, "button": "left", "clickCount": 1,
		})
	}
	send("mousePressed")
	return func() { send("mouseReleased") }
}

// follow clicks an element, and waits for the page that it opens.
func (c *chromium) follow(t *testing.T, element string) {
	t.Helper()
	c.navigateBy(t, c.press(t, element))
}

// navigateBy waits until an action has loaded another page. It evaluates nothing in the meantime,
// because an evaluation fails if its page is replaced.
func (c *chromium) navigateBy(t *testing.T, action func()) {
	t.Helper()
	before := c.loads
	action()
	harness.Within(t, patience, "another page has loaded", func() bool {
		c.call(t, "Browser.getVersion", params{}) // reads the events
		return c.loads > before
	})
}

// screenshot saves a picture of the window for a human to look at, if go test has -artifacts.
func (c *chromium) screenshot(t *testing.T, name string) {
	t.Helper()
	if !wantsArtifacts() {
		return
	}
	var picture struct{ Data []byte }
	must(t, json.Unmarshal(c.call(t, "Page.captureScreenshot", params{}), &picture))
	must(t, os.WriteFile(filepath.Join(t.ArtifactDir(), name+".png"), picture.Data, 0o600))
}

func wantsArtifacts() bool {
	wanted := flag.Lookup("test.artifacts")
	return wanted != nil && wanted.Value.String() == "true"
}
