// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// A script is all that a seed decides. Its times count from the start of a run.
type script struct {
	workload workload
	length   time.Duration

	streams    streamSupport
	aggregated bool // the server has aggregated discovery
	objects    int  // ConfigMaps at the start
	balancer   bool // a TCP balancer closes connections without an error while the server is down

	options bool // Wherry's own options are on

	timeout time.Duration // of the rest.Config
	qps     float32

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

// A fault applies its effects, one each, to the requests of a class that arrive in a period. A fault for all requests
// counts each class by itself, so that one more request of a class does not shift what happens to the others.
type fault struct {
	class       class
	from, until time.Duration
	skip        int // requests that pass first
	effects     []effect
	repeat      bool
}

// An effect is what happens to one request.
type effect struct {
	kind  effectKind
	after time.Duration
	// served says that the server does its work first: a write is stored, a watch sends events.
	served     bool
	code       int
	retryAfter int
	proxy      bool          // the status comes from a proxy, in plain text
	down       time.Duration // of a restart
}

type effectKind string

const (
	status     effectKind = "status"
	delay      effectKind = "answer"
	hang       effectKind = "hang, then lose the connection"
	reset      effectKind = "reset the connection"
	restart    effectKind = "restart"
	cut        effectKind = "cut the body"
	errorEvent effectKind = "error event"
	endWatch   effectKind = "end the watch"
	compact    effectKind = "expire all old versions"
	otherWrite effectKind = "write another kind"
)

// An incident is an effect on the server, or on all open watches, that needs no request.
type incident struct {
	at time.Duration
	effect
}

// dice draws the parts of a script. Times gather around a few moments, so that work and failures meet.
type dice struct {
	*rand.Rand
	moments []time.Duration
}

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

// some returns between least and most results of draw.
func some[T any](d dice, least, most int, draw func() T) []T {
	all := make([]T, least+d.IntN(most-least+1))
	for i := range all {
		all[i] = draw()
	}
	return all
}

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// upTo picks one of the limits, in seconds, and returns a duration that does not exceed it.
func (d dice) upTo(limits ...int) time.Duration {
	return time.Duration(d.IntN(pick(d, limits...)*1000+1)) * time.Millisecond
}

func (d dice) when() time.Duration { return pick(d, d.moments...) + d.upTo(1, 5, 30) }

func newScript(seed uint64) *script {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 0))}
	kind := workloads[seed%uint64(len(workloads))]
	d.moments = some(d, 1, 3, func() time.Duration { return d.upTo(0, 30, int(kind.length.Seconds()/2)) })
	s := &script{
		length:     kind.length,
		streams:    pick(d, streamsServed, streamsServed, streamsServed, streamsServed, streamsInvalid, streamsInvalid, streamsFail, streamsInvalid),
		aggregated: d.oneIn(2),
		objects:    pick(d, kind.objects...),
		timeout:    pick(d, kind.timeouts...) * time.Second,
		qps:        pick[float32](d, -1, -1, 0, 20),
		workload:   kind.draw(d),
	}
	s.faults = some(d, 1, 4, func() fault { return d.fault(pick(d, kind.classes...), s.length) })
	s.incidents = some(d, 0, 5, func() incident {
		e := d.effect(restart, otherWrite, otherWrite, compact, errorEvent, endWatch, cut)
		e.after, e.served = 0, false
		return incident{d.when(), e}
	})
	s.balancer, s.options = d.oneIn(3), d.oneIn(2)
	return s
}

func (d dice) fault(c class, length time.Duration) fault {
	kinds := []effectKind{status, status, status, status, delay, delay, hang, hang, reset, cut, restart}
	if c == streamedLists || c == watches {
		kinds = append(kinds, errorEvent, errorEvent, errorEvent, errorEvent, endWatch)
	}
	if d.oneIn(4) {
		kinds = []effectKind{delay, delay, hang} // an overloaded server is slow several times in a row
	}
	f := fault{class: c, from: pick(d, d.moments...), skip: pick(d, 0, 0, 0, 1+d.IntN(3)), repeat: d.oneIn(2)}
	f.until = min(length, f.from+pick(d, d.upTo(15), d.upTo(60), d.upTo(300), length))
	most := 4
	if f.repeat && d.oneIn(2) {
		most = 1
	}
	f.effects = some(d, 1, most, func() effect { return d.effect(kinds...) })
	return f
}

func (d dice) effect(kinds ...effectKind) effect {
	e := effect{kind: pick(d, kinds...), after: d.upTo(0, 0, 1, 5, 5, 12), served: d.oneIn(3)}
	switch e.kind {
	case status, errorEvent:
		e.code = pick(d, 429, 500, pick(d, 410, 502, 503, 504), pick(d, 400, 401, 403, 404, 405, 406, 408, 409, 413, 415, 422, 501))
		e.retryAfter = pick(d, 0, 0, 1, 1+d.IntN(12))
		e.proxy = e.kind == status && d.oneIn(5)
		if e.kind == status && e.code < 500 {
			e.served = false // such a status promises that nothing was done
		}
	case delay:
		e.after = d.upTo(2, 5, 5, 40)
	case hang:
		e.after = 45*time.Second + d.upTo(0, 300) // HTTP/2 needs 45 s to notice a dead connection
	case restart:
		e.down = d.upTo(3, 12, 90)
	}
	return e
}

// variant returns a similar script: its faults last longer, and the effects that repeat come in a random order.
func (s *script) variant(round int) *script {
	d := dice{Rand: rand.New(rand.NewPCG(uint64(round), 1))}
	stretch := func(t time.Duration) time.Duration { return t + time.Duration(d.Float64()*float64(t)/2) }
	v := *s
	v.faults = nil
	for _, f := range s.faults {
		f.until = f.from + stretch(f.until-f.from)
		f.effects = slices.Clone(f.effects)
		for i := range f.effects {
			f.effects[i].after = stretch(f.effects[i].after)
		}
		if f.repeat {
			f.effects = append(f.effects, some(d, 30, 40, func() effect { return pick(d, f.effects...) })...)
		}
		v.faults = append(v.faults, f)
	}
	return &v
}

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
	if e.down != 0 {
		s += fmt.Sprint(" for ", e.down)
	}
	if e.after != 0 {
		s += fmt.Sprint(" after ", e.after)
	}
	if e.served {
		s = "serve, " + s
	}
	return s
}

func (s *script) String() string {
	lines := []string{
		fmt.Sprintf("server: %d ConfigMaps, streamed lists are %s, aggregated discovery %t, balancer %t", s.objects, s.streams, s.aggregated, s.balancer),
		fmt.Sprintf("config: Timeout %s, QPS %g, Wherry's options %t", s.timeout, s.qps, s.options),
		fmt.Sprintf("for %s: %T%+[2]v", s.length, s.workload),
	}
	for _, f := range s.faults {
		lines = append(lines, fmt.Sprintf("from %s to %s, %s: skip %d, then %q, repeat %t", f.from, f.until, f.class, f.skip, f.effects, f.repeat))
	}
	for _, i := range s.incidents {
		lines = append(lines, fmt.Sprintf("at %s: %s", i.at, i.effect))
	}
	return "  " + strings.Join(lines, "\n  ")
}
