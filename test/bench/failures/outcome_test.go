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

// patience is how long a request must take to count as stuck, for the classes in which only Wherry has a time limit.
var patience = map[class]time.Duration{rootDiscovery: 40 * time.Second, groupDiscovery: 40 * time.Second, eventWrites: 2 * time.Minute}

// An outcome is what one run of one library did.
type outcome struct {
	start  time.Time
	length time.Duration
	// cached says that the program reads only from the cache. Wherry may then make small live reads.
	cached bool

	mu        sync.Mutex
	goals     map[string]time.Duration // when each was first reached
	requests  []time.Duration          // when each was sent
	liveReads int                      // small reads that are not among the requests: at most one for each pollPeriod
	ended     time.Duration            // when the manager or its lease ended, or else length
	lease     *time.Timer              // fires when the lease ends
	stuck     []period                 // in which a request was stuck
	log       []logLine
}

type period struct{ from, until time.Duration }

type logLine struct {
	at   time.Duration
	text string
}

func (o *outcome) now() time.Duration { return time.Since(o.start) }

// record calls f with the lock held, unless the run is over.
func (o *outcome) record(f func(now time.Duration)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := o.now(); now < o.length {
		f(now)
	}
}

func (o *outcome) addLine(text string) {
	o.log = append(o.log, logLine{o.now(), text})
}

func (o *outcome) remark(text string) { o.record(func(time.Duration) { o.addLine("* " + text) }) }

// reach records that the program has got something that it wants. What it gets after its end does not count.
func (o *outcome) reach(goal string) {
	o.record(func(now time.Duration) {
		if _, before := o.goals[goal]; !before && now < o.ended {
			o.goals[goal] = now
			o.addLine("* " + goal)
		}
	})
}

func (o *outcome) end(why string) {
	o.record(func(now time.Duration) {
		o.ended = min(o.ended, now)
		o.addLine("* " + why)
	})
}

// renewed records that a write of the lease was confirmed. A program counts as ended once it cannot know that it has the
// lease, so client-go gets no credit for leading beyond that.
func (o *outcome) renewed(sent time.Duration) {
	o.record(func(now time.Duration) {
		if o.lease != nil {
			o.lease.Stop()
		}
		o.lease = time.AfterFunc(sent+leaseDuration-now, func() { o.end("the lease has ended") })
	})
}

func (o *outcome) isLiveRead(r *request) bool { return o.cached && r.class() == smallReads }

// sending counts a request and starts its line in the log.
func (o *outcome) sending(r *request) {
	r.sent, r.note = o.now(), func(string) {}
	o.record(func(now time.Duration) {
		if o.isLiveRead(r) && o.liveReads < int(now/pollPeriod) {
			o.liveReads++
		} else {
			o.requests = append(o.requests, now)
		}
		line := len(o.log)
		o.addLine(r.Method + " " + r.URL.RequestURI())
		r.note = func(text string) {
			o.record(func(now time.Duration) {
				o.log[line].text += " -> " + text
				if now-r.sent > 50*time.Millisecond {
					o.log[line].text += fmt.Sprint(" at ", now.Round(time.Millisecond))
				}
			})
		}
	})
}

func (o *outcome) answered(r *request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if limit, ok := patience[r.class()]; ok && o.now()-r.sent > limit {
		o.stuck = append(o.stuck, period{r.sent + slack, o.now()})
	}
}

// reached returns when a goal was reached, or else the length of the run.
func (o *outcome) reached(goal string) time.Duration {
	if at, ok := o.goals[goal]; ok {
		return at
	}
	return o.length
}

// requestsBeside counts the requests at the times when another run had not ended and was not stuck.
func (o *outcome) requestsBeside(other *outcome) int {
	n := 0
	for _, at := range o.requests[:o.requestsBefore(other.ended)] {
		if !slices.ContainsFunc(other.stuck, func(p period) bool { return p.from <= at && at < p.until }) {
			n++
		}
	}
	return n
}

func (o *outcome) requestsBefore(t time.Duration) int {
	n, _ := slices.BinarySearch(o.requests, t)
	return n
}

var shorten = strings.NewReplacer("/namespaces/"+namespace, "", "allowWatchBookmarks=true&", "", "resourceVersionMatch=NotOlderThan&sendInitial", "sendInitial")

// format returns the log, with at most limit lines. Of equal lines in a row it keeps the first and the last.
func (o *outcome) format(limit int) string {
	repeats := func(i int) bool { return i > 0 && i < len(o.log) && o.log[i].text == o.log[i-1].text }
	var lines []string
	for i, l := range o.log {
		if !repeats(i) || !repeats(i+1) {
			lines = append(lines, fmt.Sprintf("%11s %s", l.at.Round(time.Millisecond), shorten.Replace(l.text)))
		} else if !repeats(i - 1) {
			lines = append(lines, "        ...")
		}
	}
	if len(lines) > limit {
		lines = append(lines[:limit], fmt.Sprintf("  and %d more lines, which -seed shows", len(lines)-limit))
	}
	return strings.Join(lines, "\n")
}
