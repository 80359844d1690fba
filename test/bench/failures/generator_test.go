// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"time"
)

// A generator makes the random choices for one script. Adding, removing or reordering a choice
// changes the script of every seed.
type generator struct {
	*rand.Rand
	// busyTimes are the few times around which both work and failures start, so that they overlap.
	busyTimes []time.Duration
}

// pick returns one of the choices. List a choice several times to make it more likely.
func pick[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

// between is a range that includes both ends.
type between struct{ min, max int }

// randomSlice returns a slice of random length, and calls newItem for each element.
func randomSlice[T any](g generator, length between, newItem func() T) []T {
	items := make([]T, length.min+g.IntN(length.max-length.min+1))
	for i := range items {
		items[i] = newItem()
	}
	return items
}

// oneIn returns true with the probability 1/n.
func (g generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// upToSeconds returns a duration from 0 to limit seconds. Callers pick the limit at random too, so
// that both short and long durations are common.
func (g generator) upToSeconds(limit int) time.Duration {
	return time.Duration(g.IntN(limit*1000+1)) * time.Millisecond
}

// startTime returns a time shortly after one of the busy times.
func (g generator) startTime() time.Duration {
	return pick(g, g.busyTimes...) + g.upToSeconds(pick(g, 1, 5, 30))
}

// newScript returns the test case for a seed.
func newScript(seed uint64) *script {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	kind := workloads[seed%uint64(len(workloads))]
	firstHalf := int(kind.length.Seconds() / 2) // the second half leaves time to recover
	g.busyTimes = randomSlice(g, between{1, 3}, func() time.Duration {
		return g.upToSeconds(pick(g, 0, 30, firstHalf))
	})

	const unlimitedQPS, defaultQPS = -1, 0
	return &script{
		length: kind.length,
		streams: pick(g,
			streamsServed, streamsServed, streamsServed, streamsServed,
			streamsInvalid, streamsInvalid, streamsFail, streamsInvalid),
		aggregated: g.oneIn(2),
		objects:    pick(g, kind.objectCounts...),
		timeout:    pick(g, kind.clientTimeouts...),
		qps:        pick[float32](g, unlimitedQPS, unlimitedQPS, defaultQPS, 20),
		workload:   kind.generate(g),
		faults: randomSlice(g, between{1, 4}, func() fault {
			return g.fault(pick(g, kind.faultTargets...), kind.length)
		}),
		incidents:     randomSlice(g, between{0, 5}, g.incident),
		balancer:      g.oneIn(3),
		wherryOptions: g.oneIn(2),
	}
}

func (g generator) incident() incident {
	e := g.effect(pick(g, restartServer, otherWrite, otherWrite, compact, errorEvent, endWatch, cutBody))
	e.after, e.served = 0, false // these only apply to a request
	return incident{at: g.startTime(), effect: e}
}

func (g generator) fault(class requestClass, scriptLength time.Duration) fault {
	effectKinds := []effectKind{
		errorStatus, errorStatus, errorStatus, errorStatus,
		delay, delay, hang, hang, resetConnection, cutBody, restartServer,
	}
	if class == streamedLists || class == watches {
		effectKinds = append(effectKinds, errorEvent, errorEvent, errorEvent, errorEvent, endWatch)
	}
	if g.oneIn(4) {
		// An overloaded server is slow several times in a row.
		effectKinds = []effectKind{delay, delay, hang}
	}

	f := fault{
		class:  class,
		from:   pick(g, g.busyTimes...),
		skip:   pick(g, 0, 0, 0, 1+g.IntN(3)),
		repeat: g.oneIn(2),
	}
	// A pick with one choice still consumes a random number, on which the seeds depend.
	short := g.upToSeconds(pick(g, 15))
	medium := g.upToSeconds(pick(g, 60))
	long := g.upToSeconds(pick(g, 300))
	f.until = min(scriptLength, f.from+pick(g, short, medium, long, scriptLength))

	count := between{1, 4}
	if f.repeat && g.oneIn(2) {
		count.max = 1 // every request fails in the same way
	}
	f.effects = randomSlice(g, count, func() effect { return g.effect(pick(g, effectKinds...)) })
	return f
}

func (g generator) effect(kind effectKind) effect {
	e := effect{
		kind:   kind,
		after:  g.upToSeconds(pick(g, 0, 0, 1, 5, 5, 12)),
		served: g.oneIn(3),
	}
	switch kind {
	case errorStatus, errorEvent:
		e.code = g.statusCode()
		e.retryAfter = pick(g, 0, 0, 1, 1+g.IntN(12))
		e.proxy = kind == errorStatus && g.oneIn(5)
		if kind == errorStatus && e.code < http.StatusInternalServerError {
			e.served = false // a 4xx status promises that nothing was done
		}
	case delay:
		e.after = g.upToSeconds(pick(g, 2, 5, 5, 40))
	case hang:
		// HTTP/2 needs 45 s to notice a dead connection.
		e.after = 45*time.Second + g.upToSeconds(pick(g, 0, 300))
	case restartServer:
		e.downtime = g.upToSeconds(pick(g, 3, 12, 90))
	}
	return e
}

// statusCode returns an HTTP error status. Half of them are 429 or 500.
func (g generator) statusCode() int {
	occasional := pick(g, 410, 502, 503, 504)
	rare := pick(g, 400, 401, 403, 404, 405, 406, 408, 409, 413, 415, 422, 501)
	return pick(g, http.StatusTooManyRequests, http.StatusInternalServerError, occasional, rare)
}

// variant returns a similar script: its faults last up to 50 % longer, and the effects that repeat
// come in a random order.
func (s *script) variant(round int) *script {
	g := generator{Rand: rand.New(rand.NewPCG(uint64(round), 1))}
	stretch := func(d time.Duration) time.Duration {
		return d + time.Duration(g.Float64()*float64(d)/2)
	}

	similar := *s
	similar.faults = nil
	for _, f := range s.faults {
		f.until = f.from + stretch(f.until-f.from)
		f.effects = slices.Clone(f.effects)
		for i := range f.effects {
			f.effects[i].after = stretch(f.effects[i].after)
		}
		if f.repeat {
			shuffled := randomSlice(g, between{30, 40}, func() effect { return pick(g, f.effects...) })
			f.effects = append(f.effects, shuffled...)
		}
		similar.faults = append(similar.faults, f)
	}
	return &similar
}
