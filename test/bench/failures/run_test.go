// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"
)

const (
	// pollPeriod is how often a workload looks whether it has what it waits for.
	pollPeriod = 500 * time.Millisecond
	// compactionPeriod is how often kube-apiserver compacts etcd, to the version of the time before.
	compactionPeriod = 5 * time.Minute
)

// A workload is a program that uses a library. It tells the outcome which goals it reaches.
//
// Virtual time stands still while a goroutine waits for a mutex, and controller-runtime holds one during discovery. So a
// workload uses the library from one goroutine until its kind is discovered.
type workload interface{ run(*run) }

// workloads take turns by seed. The cache has the most states, and so the most turns.
var workloads = []workloadKind{cacheKind, clientKind, electionKind, cacheKind, eventsKind, discoveryKind, cacheKind, operatorKind}

// A workloadKind is what the generator knows about a type of workload.
type workloadKind struct {
	draw     func(dice) workload
	length   time.Duration
	classes  []class // of the requests that it causes
	objects  []int
	timeouts []time.Duration // in seconds
}

// A run is one library with one script, on a server of its own.
type run struct {
	*outcome
	ctx     context.Context // ends with the script
	server  *server
	network *network
	config  *rest.Config
	library func(c *rest.Config, elect bool) *program
	tasks   sync.WaitGroup
	stop    func() // stops the manager and waits for it
}

func play(t *testing.T, s *script, lib library, round int) *outcome {
	o := &outcome{length: s.length, ended: s.length, goals: map[string]time.Duration{}}
	synctest.Test(t, func(t *testing.T) {
		o.start = time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), s.length)
		defer cancel()
		n := newNetwork(s, o, round)
		r := &run{
			outcome: o, ctx: ctx, server: n.server, network: n, library: func(c *rest.Config, elect bool) *program { return lib(c, elect, s.options) }, stop: func() {},
			config: &rest.Config{Host: "http://localhost", Transport: n, Timeout: s.timeout, QPS: s.qps, Burst: 10},
		}
		for _, i := range s.incidents {
			r.at(i.at, func() { n.apply(i.effect) })
		}
		r.tasks.Go(r.compactRegularly)
		r.tasks.Go(func() { s.workload.run(r) })
		<-ctx.Done()
		n.apply(effect{kind: restart, down: 24 * time.Hour})
		r.tasks.Wait()
		r.stop()
		time.Sleep(time.Hour) // client-go has back-offs that cannot be interrupted
	})
	return o
}

func (r *run) compactRegularly() {
	s := r.server
	for previous := 0; sleep(r.ctx, compactionPeriod); {
		s.locked(func() { s.compacted, previous = max(s.compacted, previous), s.version() })
	}
}

// launch starts the manager of a program.
func (r *run) launch(p *program) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { r.end(fmt.Sprint("the manager returns: ", p.Start(ctx))) })
	r.stop = func() {
		cancel()
		running.Wait()
	}
	time.Sleep(time.Microsecond) // lets it start
}

// at calls f in a goroutine at a time of the script, or at once if that has passed.
func (r *run) at(t time.Duration, f func()) {
	r.tasks.Go(func() {
		if sleep(r.ctx, t-r.now()) {
			f()
		}
	})
}

// pursue tries until it succeeds, which reaches the goal. It reports false if the run ends first.
func (r *run) pursue(goal string, period time.Duration, try func() bool) bool {
	for !try() {
		if !sleep(r.ctx, period) {
			return false
		}
	}
	r.reach(goal)
	return true
}

// discover lets a program find ConfigMaps. Faults spare these requests: the libraries need different numbers of them, and
// would meet the rest of the script at different points.
func (r *run) discover(p *program) {
	r.network.spare.Store(true)
	defer r.network.spare.Store(false)
	must(p.GetRESTMapper().RESTMapping(kinds[configMaps].GroupKind(), "v1"))
}

// follow calls f for each write that the server stores, until the run ends.
func (r *run) follow(f func(revision)) {
	for next := 0; r.ctx.Err() == nil; {
		var history []revision
		var changed <-chan struct{}
		r.server.locked(func() { history, changed = r.server.history, r.server.changed })
		for ; next < len(history); next++ {
			f(history[next])
		}
		select {
		case <-changed:
		case <-r.ctx.Done():
		}
	}
}
