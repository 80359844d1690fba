// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// leaseDuration is the default of both libraries.
const leaseDuration = 15 * time.Second

// stuckAfter is how long a request must take to count as stuck. It has the classes for which only
// Wherry has a time limit, so that Wherry retries while controller-runtime still waits.
var stuckAfter = map[requestClass]time.Duration{
	rootDiscovery:  40 * time.Second,
	groupDiscovery: 40 * time.Second,
	eventWrites:    2 * time.Minute,
}

// An outcome records what one library did in one run of a script. The workload and the network
// fill it in, and compareRuns judges it. All durations count from start.
type outcome struct {
	start  time.Time
	length time.Duration // of the script
	// readsOnlyFromCache is set by workloads that never read from the server themselves.
	readsOnlyFromCache bool

	mu          sync.Mutex
	goals       map[string]time.Duration // when each goal was first reached
	requests    []time.Duration          // when each request was sent
	liveReads   int                      // the live reads that were left out of requests
	ended       time.Duration            // when the manager or its lease ended, or else length
	leaseExpiry *time.Timer
	stuck       []period // the periods in which a request was stuck
	log         []logLine
}

type period struct{ from, until time.Duration }

func (p period) contains(t time.Duration) bool { return p.from <= t && t < p.until }

type logLine struct {
	at   time.Duration
	text string
}

func (o *outcome) now() time.Duration { return time.Since(o.start) }

func (o *outcome) endedEarly() bool { return o.ended < o.length }

// record calls f with the lock held, unless the run is over.
func (o *outcome) record(f func(now time.Duration)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := o.now(); now < o.length {
		f(now)
	}
}

// addLine appends to the log. The caller holds the lock.
func (o *outcome) addLine(text string) {
	o.log = append(o.log, logLine{o.now(), text})
}

// logRemark adds a line to the log that does not affect the verdict.
func (o *outcome) logRemark(text string) { o.record(func(time.Duration) { o.addLine("* " + text) }) }

// reachGoal records the first time that the workload reaches a goal. Goals do not count after
// the program has ended.
func (o *outcome) reachGoal(goal string) {
	o.record(func(now time.Duration) {
		if _, reached := o.goals[goal]; !reached && now < o.ended {
			o.goals[goal] = now
			o.addLine("* " + goal)
		}
	})
}

// recordEnd records that the program has stopped working.
func (o *outcome) recordEnd(why string) {
	o.record(func(now time.Duration) {
		o.ended = min(o.ended, now)
		o.addLine("* " + why)
	})
}

// recordLeaseRenewal records that a write of the lease was confirmed. A program counts as ended
// once it cannot know that it has the lease, so client-go gets no credit for leading beyond
// that.
func (o *outcome) recordLeaseRenewal(sent time.Duration) {
	o.record(func(now time.Duration) {
		if o.leaseExpiry != nil {
			o.leaseExpiry.Stop()
		}
		o.leaseExpiry = time.AfterFunc(sent+leaseDuration-now, func() { o.recordEnd("the lease has ended") })
	})
}

// isLiveRead reports whether Wherry's cache sent r to check an object on the server.
func (o *outcome) isLiveRead(r *request) bool { return o.readsOnlyFromCache && r.class() == smallReads }

// recordRequest counts a request, starts its line in the log, and sets r.sent and r.addToLog.
// One live read for each pollPeriod is free, because each poll of a workload can cause one.
func (o *outcome) recordRequest(r *request) {
	r.sent = o.now()
	r.addToLog = func(string) {} // in case the run is over
	o.record(func(now time.Duration) {
		freeLiveReads := int(now / pollPeriod)
		if o.isLiveRead(r) && o.liveReads < freeLiveReads {
			o.liveReads++
		} else {
			o.requests = append(o.requests, now)
		}

		line := len(o.log)
		o.addLine(r.Method + " " + r.URL.RequestURI())
		r.addToLog = func(text string) { o.extendLine(line, text) }
	})
}

// extendLine adds text to a line of the log, with the time if that is noticeably later.
func (o *outcome) extendLine(index int, text string) {
	o.record(func(now time.Duration) {
		line := &o.log[index]
		line.text += " -> " + text
		if now-line.at > 50*time.Millisecond {
			line.text += fmt.Sprint(" at ", rounded(now))
		}
	})
}

// recordResponse records the period in which the request was stuck, if it was.
func (o *outcome) recordResponse(r *request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if limit, ok := stuckAfter[r.class()]; ok && o.now()-r.sent > limit {
		o.stuck = append(o.stuck, period{from: r.sent + slack, until: o.now()})
	}
}

// timeOfGoal returns when a goal was reached, or else the length of the run.
func (o *outcome) timeOfGoal(goal string) time.Duration {
	if at, ok := o.goals[goal]; ok {
		return at
	}
	return o.length
}

// requestsWhileActive counts the requests of o at the times when the other run had not ended and
// was not stuck.
func (o *outcome) requestsWhileActive(other *outcome) int {
	n := 0
	for _, at := range o.requests[:o.requestsBefore(other.ended)] {
		if !slices.ContainsFunc(other.stuck, func(p period) bool { return p.contains(at) }) {
			n++
		}
	}
	return n
}

// requestsBefore counts the requests that were sent before t.
func (o *outcome) requestsBefore(t time.Duration) int {
	n, _ := slices.BinarySearch(o.requests, t)
	return n
}

// urlShortener removes the parts of URLs that are the same in most requests.
var urlShortener = strings.NewReplacer(
	"/namespaces/"+namespace, "",
	"allowWatchBookmarks=true&", "",
	"resourceVersionMatch=NotOlderThan&sendInitial", "sendInitial",
)

// formatLog returns at most limit lines of the log. Of consecutive equal lines, it keeps the first
// and the last, with "..." between them.
func (o *outcome) formatLog(limit int) string {
	equalsPrevious := func(i int) bool {
		return i > 0 && i < len(o.log) && o.log[i].text == o.log[i-1].text
	}
	var lines []string
	for i, line := range o.log {
		omitted := equalsPrevious(i) && equalsPrevious(i+1)
		if !omitted {
			lines = append(lines, fmt.Sprintf("%11s %s", rounded(line.at), urlShortener.Replace(line.text)))
		} else if !equalsPrevious(i - 1) {
			lines = append(lines, "        ...")
		}
	}

	if len(lines) > limit {
		lines = append(lines[:limit], fmt.Sprintf("  and %d more lines, which -seed shows", len(lines)-limit))
	}
	return strings.Join(lines, "\n")
}
