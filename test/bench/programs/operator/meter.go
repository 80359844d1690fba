// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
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

// quietPeriod is how long the operator must go without a reconcile to count as idle.
const quietPeriod = 300 * time.Millisecond

// meter wraps a reconciler, and measures the cost of the process in each phase. A phase ends
// when a given number of Apps are reconciled and the operator is idle.
type meter struct {
	reconciler reconcile.Reconciler
	requests   atomic.Int64
	reconciles atomic.Int64
	profiles   string // the prefix of the profiles' paths, or empty
	phase      int    // numbers the profiles
	cpuProfile *os.File
	// check fires when a phase may have ended. Polling instead would charge the operator CPU time for
	// waiting on a slow server.
	check *time.Timer

	mu     sync.Mutex
	wanted int                   // Apps to reconcile in this phase
	active int                   // running reconciles
	last   time.Time             // when the last reconcile ended
	done   map[ctrl.Request]bool // Apps whose last reconcile in this phase succeeded
}

func newMeter(r reconcile.Reconciler) *meter {
	return &meter{reconciler: r, check: time.NewTimer(quietPeriod), done: map[ctrl.Request]bool{}}
}

// Reconcile calls the wrapped reconciler, and tracks the progress of the phase.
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
		m.check.Reset(quietPeriod)
	}
	return result, err
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// countRequests wraps the transport to the API server so that m counts every request.
func (m *meter) countRequests(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(req *http.Request) (*http.Response, error) {
		m.requests.Add(1)
		return next.RoundTrip(req)
	})
}

// awaitPhase blocks until the given number of Apps have been reconciled and the operator is idle.
// The next phase begins when it returns.
func (m *meter) awaitPhase(apps int) {
	m.mu.Lock()
	m.wanted = apps
	m.check.Reset(quietPeriod) // the work may be done already
	m.mu.Unlock()

	for !m.tryEndPhase() {
		<-m.check.C
	}
}

// tryEndPhase ends the phase if its work is done, and reports whether it did.
func (m *meter) tryEndPhase() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	idle := m.active == 0 && time.Since(m.last) >= quietPeriod
	if len(m.done) < m.wanted || !idle {
		return false
	}
	m.done = map[ctrl.Request]bool{}
	return true
}

// serve reads the number of Apps for each phase from standard input, and reports the cost of that
// phase. It relies on the benchmark's timeout instead of setting its own.
func (m *meter) serve() error {
	var cpuBefore time.Duration
	var allocatedBefore uint64
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		apps, err := strconv.Atoi(lines.Text())
		if err != nil {
			return err
		}
		m.awaitPhase(apps)

		spent := probe.CPUTime() - cpuBefore
		allocated := allocatedBytes() - allocatedBefore
		pprof.StopCPUProfile()
		peak, err := probe.PeakMemory()
		figures := probe.Figures{
			probe.CPU:          spent.Seconds(),
			probe.Peak:         peak / 1e6,
			probe.Heap:         probe.LiveHeap() / 1e6,
			probe.Requests:     float64(m.requests.Swap(0)),
			probe.AllAllocated: float64(allocated) / 1e6,
			probe.Reconciles:   float64(m.reconciles.Swap(0)),
		}
		if err := errors.Join(err, m.writeProfiles()); err != nil {
			return err
		}

		// Exclude the cost of measuring from the next phase.
		if err := m.startProfiles(); err != nil {
			return err
		}
		cpuBefore = probe.CPUTime()
		allocatedBefore = allocatedBytes()
		if err := figures.Report(); err != nil {
			return err
		}
	}
	return errors.Join(lines.Err(), m.discardProfile())
}

func allocatedBytes() uint64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.TotalAlloc
}

// startProfiles starts profiling the next phase, if profiles are wanted.
func (m *meter) startProfiles() (err error) {
	if m.profiles == "" {
		return nil
	}
	m.phase++
	runtime.MemProfileRate = 64 << 10
	if m.cpuProfile, err = os.Create(m.profilePath("cpu")); err != nil {
		return err
	}
	return pprof.StartCPUProfile(m.cpuProfile)
}

// writeProfiles writes the profiles of the phase that has just ended.
func (m *meter) writeProfiles() error {
	if m.profiles == "" {
		return nil
	}
	heap, err := os.Create(m.profilePath("heap"))
	if err != nil {
		return err
	}
	return errors.Join(pprof.WriteHeapProfile(heap), heap.Close(), m.cpuProfile.Close())
}

// discardProfile removes the profile that was started after the last phase.
func (m *meter) discardProfile() error {
	if m.profiles == "" {
		return nil
	}
	return os.Remove(m.profilePath("cpu"))
}

func (m *meter) profilePath(extension string) string {
	return fmt.Sprintf("%s-%d.%s", m.profiles, m.phase, extension)
}
