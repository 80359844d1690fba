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

// singleRun is a controller named "sites" that has reconciled the object "blog" once.
type singleRun struct{ result string }

func (s singleRun) State() Controller {
	runs := []Run{{Start: time.Now(), Count: 1, Result: s.result}}
	return Controller{Name: "sites", Workers: 1, Objects: []Object{{Name: "blog", Runs: runs}}}
}

// unwrappedBody returns the response for a path below Path, with all its words in one line.
func unwrappedBody(page *Page, path string) string {
	response := httptest.NewRecorder()
	page.ServeHTTP(response, httptest.NewRequest(http.MethodGet, Path+path, nil))
	return strings.Join(strings.Fields(response.Body.String()), " ")
}

// The page is for people, but test/fault parses the delay in the JSON.
func TestRequeueDelayIsRoundedExceptInJSON(t *testing.T) {
	tests := []struct{ name, delay, want string }{
		{name: "hours", delay: "23h59m51.307191489s", want: "23h59m51s"},
		{name: "seconds", delay: "1.507191489s", want: "1.507s"},
		{name: "round already", delay: "5m0s", want: "5m0s"},
		{name: "forgotten unit", delay: "5ns", want: "5ns"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			page := New(func() Process { return Process{} })
			page.Show(singleRun{result: "requeue after " + test.delay}, true)

			expect.Contains(t, "text", unwrappedBody(page, "sites/blog"), "requeue after "+test.want)
			expect.Contains(t, "JSON", unwrappedBody(page, "sites/blog?format=json"), test.delay)
		})
	}
}

// "No problems" would mislead somebody who has forgotten to set up a controller.
func TestPageSaysThatNoControllerIsRegistered(t *testing.T) {
	tests := []struct {
		name       string
		setUp      func(*Page)
		wantNotice bool
	}{
		{name: "no controller", setUp: func(*Page) {}, wantNotice: true},
		{name: "one controller", setUp: func(p *Page) { p.Show(singleRun{result: "done"}, true) }},
		{name: "the controller has stopped", setUp: func(p *Page) {
			p.Show(singleRun{result: "done"}, true)
			p.Show(singleRun{result: "done"}, false)
		}},
		{name: "another replica has all shards", setUp: func(p *Page) {
			p.ShowShards(func() []Shard { return []Shard{{Owner: "other"}} })
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			page := New(func() Process { return Process{} })
			test.setUp(page)

			got := unwrappedBody(page, "")

			expect.Equal(t, "has the notice", strings.Contains(got, "No controller is registered"), test.wantNotice)
			expect.Equal(t, "says No problems", strings.Contains(got, "No problems"), !test.wantNotice)
		})
	}
}
