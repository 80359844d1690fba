// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// oneObject is a controller named "sites" with one worker and one object.
type oneObject Object

func (o *oneObject) State() Controller {
	return Controller{Name: "sites", Workers: 1, Objects: []Object{Object(*o)}}
}

// textOf returns what curl shows for a path below Path, if the object called name has had this run.
func textOf(name string, run Run, path string) string {
	run.Start, run.Last, run.Count = time.Now(), time.Now(), max(run.Count, 1)
	page := New(func() Process { return Process{} })
	page.Show(&oneObject{Name: name, Runs: []Run{run}}, true)

	response := httptest.NewRecorder()
	page.ServeHTTP(response, httptest.NewRequest(http.MethodGet, Path+path, nil))
	return response.Body.String()
}

// A command stays on one line, however long it is, so that it can be copied and pasted.
func TestCommandsAreNotWrapped(t *testing.T) {
	const cause = "Deployment blog is not ready: 0 of 2 pods are available; "
	long := strings.Repeat(" --set a=b", 12)
	tests := map[string]struct{ before, command, after string }{
		"hint of keep": {
			before:  "to see why, run: ",
			command: "kubectl describe pods -n shop -l app.kubernetes.io/instance=blog,app.kubernetes.io/name=site",
		},
		"longer than a line":  {before: "try ", command: "kubectl label pod blog" + long},
		"another program":     {before: "to repair it, run: ", command: "velero restore create" + long},
		"followed by prose":   {command: "kubectl get pods -n shop -o wide --show-labels", after: "; it" + strings.Repeat(" waits", 30)},
		"semicolon in quotes": {command: "kubectl exec blog -- sh -c 'cd /data;  ls" + long + "'"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			message := cause + tc.before + tc.command + tc.after
			for _, run := range []Run{{Result: "done", Waiting: "ChildNotReady: " + message}, {Result: "error", Error: message}} {
				for _, path := range []string{"", "sites", "sites/blog"} {
					text := textOf("blog", run, path)

					expect.Contains(t, "page "+path, text, tc.command)
					for line := range strings.Lines(text) {
						if len(line) > textWidth+1 && strings.TrimSpace(line) != tc.command {
							t.Errorf("page %s: got a line of %d characters, want at most %d: %s", path, len(line)-1, textWidth, line)
						}
					}
				}
			}
		})
	}
}

// A sentence that only resembles a command is wrapped like any other.
func TestProseIsWrapped(t *testing.T) {
	for _, start := range []string{"helm upgrade failed:", "last run:"} {
		text := textOf("blog", Run{Result: "error", Error: start + strings.Repeat(" it waits", 30)}, "sites/blog")

		for line := range strings.Lines(text) {
			if len(line) > textWidth+1 {
				t.Errorf("%s: got a line of %d characters, want at most %d: %s", start, len(line)-1, textWidth, line)
			}
		}
	}
}

// A word that is too long for its column stays whole, and the next cell stays below its title.
func TestLongWordsAreNotBroken(t *testing.T) {
	name := "production-europe-west/the-blog-of-the-marketing-department"
	address := "https://example.com/" + strings.Repeat("path/", 30)
	failed := Run{Result: "error", Error: "cannot get " + address}

	text := textOf(name, failed, "")

	expect.Contains(t, "long name", text, "\n"+name+"\n"+strings.Repeat(" ", 42)+"sites ")
	expect.Contains(t, "long word in a message", text, address)
}

func TestPlurals(t *testing.T) {
	tests := map[string]struct {
		runs       int
		path, want string
	}{
		"one more run":  {runs: 2, path: "sites/blog", want: "and 1 more run like this one, at "},
		"two more runs": {runs: 3, path: "sites/blog", want: "and 2 more runs like this one, the last at "},
		"one worker":    {runs: 1, path: "sites", want: "0 of 1 worker busy."},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			expect.Contains(t, "text", textOf("blog", Run{Result: "done", Count: tc.runs}, tc.path), tc.want)
		})
	}
}
