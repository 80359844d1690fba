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
	// pollPeriod is how often a workload checks whether it has reached a goal.
	pollPeriod = 500 * time.Millisecond
	// compactionPeriod is how often kube-apiserver compacts etcd.
	compactionPeriod = 5 * time.Minute
	// noTimeout is the default of rest.Config.Timeout.
	noTimeout time.Duration = 0
)

// A workload is code that uses a library, and records which goals it reaches.
//
// The fake clock stands still while a goroutine waits for a mutex, and controller-runtime holds
// one during discovery. So a workload must use the library from only one goroutine until its kind
// is discovered.
type workload interface{ run(*run) }

// workloads are assigned to the seeds in turn. The cache has the most states, so it gets the most
// seeds.
var workloads = []workloadKind{
	cacheKind, clientKind, electionKind, cacheKind, eventsKind, discoveryKind, cacheKind, operatorKind,
}

// A workloadKind tells newScript how to generate the scripts for one type of workload.
type workloadKind struct {
	generate func(generator) workload
	length   time.Duration // of a run, on the fake clock

	// newScript picks from these lists. A value that is listed several times is more likely.
	faultTargets   []requestClass
	objectCounts   []int // of the ConfigMaps at the start
	clientTimeouts []time.Duration
}

// A run is the execution of one script by one library, on a server of its own.
type run struct {
	*outcome
	ctx         context.Context // ends with the script
	script      *script
	library     library
	server      *server
	network     *network
	tasks       sync.WaitGroup
	stopManager func() // also waits for the manager
}

// runScript runs a script on a fake clock. The round decides the latency and the jitter.
func runScript(t *testing.T, s *script, lib library, round int) *outcome {
	result := &outcome{length: s.length, ended: s.length, goals: map[string]time.Duration{}}
	synctest.Test(t, func(t *testing.T) {
		result.start = time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), s.length)
		defer cancel()
		network := newNetwork(s, result, round)
		r := &run{
			outcome:     result,
			ctx:         ctx,
			script:      s,
			library:     lib,
			server:      network.server,
			network:     network,
			stopManager: func() {},
		}

		for _, incident := range s.incidents {
			r.goAt(incident.at, func() { network.applyToServer(incident.effect) })
		}
		r.tasks.Go(r.compactRegularly)
		r.tasks.Go(func() { s.workload.run(r) })
		<-ctx.Done()

		// synctest requires all goroutines to end. Taking the server down ends the open requests.
		network.applyToServer(effect{kind: restartServer, downtime: 24 * time.Hour})
		r.tasks.Wait()
		r.stopManager()
		time.Sleep(time.Hour) // client-go has backoffs that cannot be interrupted
	})
	return result
}

// compactRegularly expires the versions from before the previous compaction, like kube-apiserver.
func (r *run) compactRegularly() {
	previousVersion := 0
	for sleep(r.ctx, compactionPeriod) {
		r.server.locked(func() {
			r.server.compacted = max(r.server.compacted, previousVersion)
			previousVersion = r.server.version()
		})
	}
}

// The arguments of newProgram.
const (
	withElection    = true
	withoutElection = false
)

// newProgram returns a manager whose requests go through the run's network, without any socket.
func (r *run) newProgram(elect bool) *program {
	config := &rest.Config{
		Host:      "http://localhost",
		Transport: r.network,
		Timeout:   r.script.timeout,
		QPS:       r.script.qps,
		Burst:     10,
	}
	return r.library(config, elect, r.script.wherryOptions)
}

// startManager starts the manager in a goroutine, and records when it returns.
func (r *run) startManager(p *program) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		err := p.Start(ctx)
		r.recordEnd(fmt.Sprint("the manager returns: ", err))
	})
	r.stopManager = func() {
		cancel()
		running.Wait()
	}
	time.Sleep(time.Microsecond) // lets it start
}

// goAt calls f in a goroutine at the time t of the script, or at once if that has passed.
func (r *run) goAt(t time.Duration, f func()) {
	r.tasks.Go(func() {
		if sleep(r.ctx, t-r.now()) {
			f()
		}
	})
}

// goNow calls f in a goroutine.
func (r *run) goNow(f func()) { r.goAt(0, f) }

// pollForGoal records the goal as soon as isReached returns true. It gives up when the run ends.
func (r *run) pollForGoal(goal string, period time.Duration, isReached func() bool) {
	for !isReached() {
		if !sleep(r.ctx, period) {
			return
		}
	}
	r.reachGoal(goal)
}

// discoverConfigMaps fills the RESTMapper. No fault hits these requests: the libraries need
// different numbers of them, and would meet the rest of the script at different points.
func (r *run) discoverConfigMaps(p *program) {
	r.network.bypassFaults.Store(true)
	defer r.network.bypassFaults.Store(false)
	must(p.GetRESTMapper().RESTMapping(kinds[configMaps].GroupKind(), "v1"))
}

// forEachWrite calls f for each write that the server stores, until the run ends.
func (r *run) forEachWrite(f func(revision)) {
	next := 0
	for r.ctx.Err() == nil {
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
