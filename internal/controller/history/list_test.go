// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// These tests record minutes of runs on a fake clock, and read the controller's list of objects.

// listOf returns the table of the recorder's objects, with single spaces between its words.
func listOf(recorder *Recorder[string], query string) string {
	page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	page.Show(recorder, true)
	answer := httptest.NewRecorder()
	page.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, debugpage.Path+recorder.name+query, nil))

	_, table, _ := strings.Cut(answer.Body.String(), "LAST RUN")
	return strings.Join(strings.Fields(table), " ")
}

func namesIn(list string) []string { return regexp.MustCompile(`ns/[\w-]+`).FindAllString(list, -1) }

func editOf(key string) script { return script{updated: key, fields: []string{"spec.size"}} }

// The guide tells users to sort by runs to find a loop that is too slow to be reported.
func TestSlowLoopIsFirstByRuns(t *testing.T) {
	tests := map[string]struct{ interval, duration time.Duration }{
		"every 25 seconds for five minutes": {interval: 25 * time.Second, duration: 5 * time.Minute},
		"every two minutes for an hour":     {interval: 2 * time.Minute, duration: time.Hour},
		"every hour for a day":              {interval: time.Hour, duration: 24 * time.Hour},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const looping = "ns/web-153"
				recorder := newShownRecorder()
				for i := range 200 {
					play(recorder, fmt.Sprintf("ns/web-%03d", i), script{})
				}

				for range tc.duration / tc.interval {
					play(recorder, looping, editOf(looping))
					time.Sleep(tc.interval)
				}

				expect.Equal(t, "row", 1+slices.Index(namesIn(listOf(recorder, "?sort=runs")), looping), 1)
			})
		})
	}
}

// The list counts the runs that the record had no room for, and leaves out those of long ago.
func TestListCountsAllRecentRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recorder := newShownRecorder()
		burst := func(runs int) {
			play(recorder, "ns/web", editOf("ns/web"))
			for i := range runs - 1 {
				play(recorder, "ns/web", script{updated: strconv.Itoa(i), fields: []string{"status.phase"}})
			}
		}

		burst(88)
		time.Sleep(40 * time.Second)
		expect.Contains(t, "list after 40 seconds", listOf(recorder, ""), "ns/web 88 in 40s")

		time.Sleep(30 * time.Minute)
		expect.Contains(t, "list of an idle object", listOf(recorder, ""), "ns/web 0 (88 in 30m)")

		burst(30)
		time.Sleep(2 * time.Minute)
		expect.Contains(t, "list after another burst", listOf(recorder, ""), "ns/web 30 in 4m40s")
	})
}

// Each order puts another object first, and a minus sign reverses it.
func TestOrdersOfAnOldHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recorder := newShownRecorder()
		for range 100 {
			play(recorder, "ns/once-busy", editOf("ns/once-busy"))
		}
		slow := recorder.Begin(priorityqueue.Taken[string]{Key: "ns/slow"}, time.Now())
		time.Sleep(20 * time.Second)
		recorder.End(slow, "success", 0, nil)
		play(recorder, "ns/failed", script{err: errors.New("no disk")})

		for range 20 {
			time.Sleep(30 * time.Second)
			play(recorder, "ns/steady", editOf("ns/steady"))
		}
		time.Sleep(10 * time.Second)
		play(recorder, "ns/new", editOf("ns/new"))
		time.Sleep(time.Second)

		for order, want := range map[string][]string{
			"name":    {"ns/failed", "ns/new", "ns/once-busy", "ns/slow", "ns/steady"},
			"runs":    {"ns/steady", "ns/new", "ns/once-busy", "ns/failed", "ns/slow"},
			"slowest": {"ns/slow", "ns/failed", "ns/new", "ns/once-busy", "ns/steady"},
			"last":    {"ns/new", "ns/steady", "ns/failed", "ns/once-busy", "ns/slow"},
			"state":   {"ns/failed", "ns/new", "ns/steady", "ns/once-busy", "ns/slow"},
		} {
			expect.Equal(t, "sort="+order, namesIn(listOf(recorder, "?sort="+order)), want)

			slices.Reverse(want)
			expect.Equal(t, "sort=-"+order, namesIn(listOf(recorder, "?sort=-"+order)), want)
		}
	})
}
