// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"os"
	"runtime"
	"runtime/pprof"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// quiet is the time without a reconcile after which no event is expected.
const quiet = 300 * time.Millisecond

// meter measures the operator.
type meter struct {
	reconciler reconcile.Reconciler
	requests   atomic.Int64
	reconciles atomic.Int64
	profiles   string
	cpuProfile *os.File
	// check fires when a phase may have ended. Polling would add CPU time for every second that a slow server takes.
	check *time.Timer

	mu     sync.Mutex
	wanted int // Apps to reconcile in this phase
	active int
	last   time.Time
	done   map[ctrl.Request]bool // Apps whose last reconcile in this phase succeeded
}

func newMeter(r reconcile.Reconciler) *meter {
	return &meter{reconciler: r, check: time.NewTimer(quiet), done: map[ctrl.Request]bool{}}
}

func (m *meter) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	m.reconciles.Add(1)
	m.mu.Lock()
	m.active++
	delete(m.done, req)
	m.mu.Unlock()
	result, err := m.reconciler.Reconcile(ctx, req)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.active--
	m.last = time.Now()
	if err == nil {
		m.done[req] = true
	}
	if len(m.done) >= m.wanted {
		m.check.Reset(quiet)
	}
	return result, err
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

func (m *meter) count(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(req *http.Request) (*http.Response, error) {
		m.requests.Add(1)
		return next.RoundTrip(req)
	})
}

// awaitPhase returns when so many Apps are done and the operator is idle. Then the next phase begins.
func (m *meter) awaitPhase(apps int) {
	m.mu.Lock()
	m.wanted = apps
	m.check.Reset(quiet) // the work may be done already
	m.mu.Unlock()
	for !m.endPhase() {
		<-m.check.C
	}
}

func (m *meter) endPhase() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.done) < m.wanted || m.active > 0 || time.Since(m.last) < quiet {
		return false
	}
	m.done = map[ctrl.Request]bool{}
	return true
}

// serve answers the benchmark, which also limits the time.
func (m *meter) serve() error {
	var before time.Duration
	var allocatedBefore uint64
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		apps, err := strconv.Atoi(lines.Text())
		if err != nil {
			return err
		}
		m.awaitPhase(apps)
		spent := probe.CPUTime() - before
		allocated := allocatedBytes() - allocatedBefore
		pprof.StopCPUProfile()
		peak, err := probe.PeakMemory()
		figures := probe.Figures{
			probe.CPU: spent.Seconds(), probe.Peak: peak / 1e6, probe.Heap: probe.LiveHeap() / 1e6, probe.Requests: float64(m.requests.Swap(0)),
			probe.AllAllocated: float64(allocated) / 1e6, probe.Reconciles: float64(m.reconciles.Swap(0)),
		}
		if err := errors.Join(err, m.writeProfiles()); err != nil {
			return err
		}
		before = probe.CPUTime()
		allocatedBefore = allocatedBytes()
		if err := figures.Report(); err != nil {
			return err
		}
	}
	return lines.Err()
}

func allocatedBytes() uint64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.TotalAlloc
}

func (m *meter) startProfiles() (err error) {
	if m.profiles == "" {
		return nil
	}
	runtime.MemProfileRate = 64 << 10
	if m.cpuProfile, err = os.Create(m.profiles + ".cpu"); err != nil {
		return err
	}
	return pprof.StartCPUProfile(m.cpuProfile)
}

func (m *meter) writeProfiles() error {
	if m.profiles == "" {
		return nil
	}
	heap, err := os.Create(m.profiles + ".heap")
	if err != nil {
		return err
	}
	m.profiles = ""
	return errors.Join(pprof.WriteHeapProfile(heap), heap.Close(), m.cpuProfile.Close())
}
