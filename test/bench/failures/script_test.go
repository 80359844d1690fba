// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"fmt"
	"strings"
	"time"
)

// A script is one test case: a workload, and the failures that it meets. newScript generates it
// from a seed. Its times count from the start of a run.
type script struct {
	workload workload
	length   time.Duration

	// The server.
	streams    streamSupport
	aggregated bool // it has aggregated discovery
	objects    int  // the number of ConfigMaps at the start
	balancer   bool // a load balancer closes connections without an error while it is down

	// The client.
	wherryOptions bool          // the options that only Wherry has are on
	timeout       time.Duration // of the rest.Config
	qps           float32       // of the rest.Config

	faults    []fault
	incidents []incident
}

// streamSupport is what a server does when it is asked for a streamed list.
type streamSupport string

const (
	streamsServed  streamSupport = "served"
	streamsInvalid streamSupport = "refused as invalid"           // the feature gate is off
	streamsFail    streamSupport = "answered with an error event" // etcd is too old
)

// A fault hits the requests of one class that arrive in a period. The first request gets the first
// effect, the next one the second, and so on.
//
// A fault for anyRequest counts each class separately. So if one library sends an extra request of
// one class, the other classes still get the same effects.
type fault struct {
	class       requestClass
	from, until time.Duration
	skip        int // the number of requests that pass before the first effect
	effects     []effect
	repeat      bool // start again after the last effect
}

// covers reports whether the fault applies to a request that arrives now.
func (f fault) covers(class requestClass, now time.Duration) bool {
	active := f.from <= now && now < f.until
	return active && (f.class == class || f.class == anyRequest)
}

// effectOn returns the effect on the n-th request that the fault covers, counting from 0.
func (f fault) effectOn(n int) (e effect, ok bool) {
	index := n - f.skip
	usedUp := !f.repeat && index >= len(f.effects)
	if index < 0 || usedUp {
		return effect{}, false
	}
	return f.effects[index%len(f.effects)], true
}

// An effect is what happens to one request. The zero value lets the request pass.
type effect struct {
	kind   effectKind
	after  time.Duration // how long the request waits for the effect
	served bool          // the server does its work first: it stores a write, or sends watch events

	// For errorStatus and errorEvent.
	code       int  // the HTTP status
	retryAfter int  // in seconds
	proxy      bool // the status comes from a proxy, in plain text

	// For restartServer.
	downtime time.Duration
}

// An effectKind is a kind of failure. Its value is the text in the log.
type effectKind string

const (
	errorStatus     effectKind = "status"
	delay           effectKind = "answer"
	hang            effectKind = "hang, then lose the connection"
	resetConnection effectKind = "reset the connection"
	restartServer   effectKind = "restart"
	cutBody         effectKind = "cut the body"

	// Only for watches.
	errorEvent effectKind = "error event"
	endWatch   effectKind = "end the watch"

	// Only for incidents.
	compact    effectKind = "expire all old versions"
	otherWrite effectKind = "write another kind"
)

// An incident hits the server, or all open watches, at a fixed time. It needs no request.
type incident struct {
	at time.Duration
	effect
}

// String describes the effect, as in "serve, status 500 with Retry-After 1 after 2s".
func (e effect) String() string {
	s := string(e.kind)
	if e.code != 0 {
		s += fmt.Sprint(" ", e.code)
	}
	if e.proxy {
		s += " from a proxy"
	}
	if e.retryAfter != 0 {
		s += fmt.Sprint(" with Retry-After ", e.retryAfter)
	}
	if e.downtime != 0 {
		s += fmt.Sprint(" for ", e.downtime)
	}
	if e.after != 0 {
		s += fmt.Sprint(" after ", e.after)
	}
	if e.served {
		s = "serve, " + s
	}
	return s
}

// String describes the script for the log of a failed seed.
func (s *script) String() string {
	lines := []string{
		fmt.Sprintf("server: %d ConfigMaps, streamed lists are %s, aggregated discovery %t, balancer %t",
			s.objects, s.streams, s.aggregated, s.balancer),
		fmt.Sprintf("config: Timeout %s, QPS %g, Wherry's options %t", s.timeout, s.qps, s.wherryOptions),
		fmt.Sprintf("for %s: %T%+[2]v", s.length, s.workload),
	}
	for _, f := range s.faults {
		lines = append(lines, fmt.Sprintf("from %s to %s, %s: skip %d, then %q, repeat %t",
			f.from, f.until, f.class, f.skip, f.effects, f.repeat))
	}
	for _, i := range s.incidents {
		lines = append(lines, fmt.Sprintf("at %s: %s", i.at, i.effect))
	}
	return "  " + strings.Join(lines, "\n  ")
}
