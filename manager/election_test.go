// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

// running is a started lifecycle.
type running struct {
	*lifecycle
	cancel context.CancelFunc
	ended  chan error
}

func startLifecycle(t *testing.T, l *lifecycle) *running {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r := &running{l, cancel, make(chan error, 1)}
	go func() { r.ended <- l.run(ctx) }()
	return r
}

// writer tries to write every 100 ms until it is told to stop. It ignores that
// its context has ended.
type writer struct {
	*testRunnable
	wrote, refused time.Time // last time of each
	until          time.Time
}

func (w *writer) Start(ctx context.Context) error {
	term := leaderelection.FromContext(ctx)
	for time.Now().Before(w.until) {
		if _, done, err := term.Begin(context.Background()); err == nil {
			done()
			w.wrote = time.Now()
		} else {
			w.refused = time.Now()
		}
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

// TestLeaderChangeAfterStop checks who is the leader, and when, after the first
// of two managers was stopped.
func TestLeaderChangeAfterStop(t *testing.T) {
	for _, c := range []struct {
		name           string
		release        bool
		stops, grace   time.Duration
		least, most    time.Duration // from stopping manager A until B is the leader
		err            string
		releasesWrites int
	}{
		{"release on", true, time.Second, 30 * time.Second, time.Second, 4 * time.Second, "", 1},
		{"release off", false, time.Second, 30 * time.Second, 13 * time.Second, 19 * time.Second, "", 0},
		{"release on, over the grace period", true, 20 * time.Second, 3 * time.Second, 13 * time.Second, 21 * time.Second, "A's runnable (leader)", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				board, j := &fake.Board{}, &eventLog{}
				logger, logged := logTo()
				a := newLifecycle(logger, background, c.grace, electionOn(t, board.Lock("a"), c.release))
				mustAdd(t, a, &testRunnable{"A's runnable", j, c.stops})
				b := newLifecycle(logr.Discard(), background, c.grace, electionOn(t, board.Lock("b"), c.release))
				mustAdd(t, b, &testRunnable{"B's runnable", j, 0})
				ra := startLifecycle(t, a)
				<-a.elected
				rb := startLifecycle(t, b)
				time.Sleep(time.Minute + time.Second)

				ra.cancel()
				cancelled := time.Now()
				err := <-ra.ended
				if c.err == "" && err != nil || c.err != "" && (err == nil || !strings.Contains(err.Error(), c.err)) {
					t.Errorf("A ended with %v, want %q", err, c.err)
				}
				<-b.elected
				within(t, "B elected", time.Since(cancelled), c.least, c.most)
				if c.stops < c.grace && !j.has("stop A's runnable") {
					t.Error("B leads before A's runnable ended")
				}
				n := 0
				_, writes := board.Record()
				for _, w := range writes {
					if w.HolderIdentity == "" {
						n++
					}
				}
				if n != c.releasesWrites {
					t.Errorf("%d releases written, want %d", n, c.releasesWrites)
				}
				if strings.Contains(logged(), "lost") {
					t.Errorf("a wanted stop was called a loss:\n%s", logged())
				}
				rb.cancel()
				if err := <-rb.ended; err != nil {
					t.Error(err)
				}
				time.Sleep(c.stops)
			})
		})
	}
}

func TestLostLeaseStopsManager(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		board, j := &fake.Board{}, &eventLog{}
		lock := board.Lock("a")
		e := electionOn(t, lock, true)
		logger, logged := logTo()
		l := newLifecycle(logger, background, 30*time.Second, e)
		w := &writer{testRunnable: &testRunnable{"writer", j, 0}, until: time.Now().Add(time.Minute)}
		mustAdd(t, l, w, replicaRunnable{&testRunnable{"other", j, 0}})
		r := startLifecycle(t, l)
		<-l.elected
		time.Sleep(20 * time.Second)
		partition := errors.New("partition")
		lock.Fail(partition)
		cut := time.Now()
		record, _ := board.Record()
		err := <-r.ended
		if !errors.Is(err, leaderelection.ErrLost) || !errors.Is(err, partition) || err.Error() != "leader election lost" {
			t.Errorf("ended with: %v", err)
		}
		if !strings.Contains(logged(), "partition") {
			t.Errorf("the log does not have the reason:\n%s", logged())
		}
		// The writer does not stop, so the manager waits until another process can become the leader.
		within(t, "ended", time.Since(record.RenewTime), 15*time.Second, 15*time.Second)
		if time.Since(cut) > 16*time.Second {
			t.Errorf("ended %s after the cut", time.Since(cut))
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if last := w.wrote.Sub(record.RenewTime); last > 10*time.Second || w.refused.Before(w.wrote) {
			t.Errorf("last write %s after the last renewal, refused until %s", last, w.refused.Sub(record.RenewTime))
		}
		if !j.has("stop other") {
			t.Error("the other runnable was not stopped")
		}
		if got := lock.Events(); strings.Join(got, ",") != "became leader,stopped leading" {
			t.Errorf("events: %q", got)
		}
	})
}

// slowLock needs a while for each update.
type slowLock struct {
	leaderelection.Lock
	delay time.Duration
}

func (l slowLock) Update(ctx context.Context, r leaderelection.Record) error {
	select {
	case <-time.After(l.delay):
		return l.Lock.Update(ctx, r)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A release may take until RenewDeadline, as in client-go.
func TestSlowRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		board := &fake.Board{}
		l := newLifecycle(logr.Discard(), background, 30*time.Second, electionOn(t, slowLock{board.Lock("a"), 6 * time.Second}, true))
		r := startLifecycle(t, l)
		<-l.elected
		r.cancel()
		if err := <-r.ended; err != nil {
			t.Error(err)
		}
		if now, _ := board.Record(); now.HolderIdentity != "" {
			t.Errorf("not released: %+v", now)
		}
	})
}

func TestStandDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		board, j := &fake.Board{}, &eventLog{}
		lock := board.Lock("a")
		e := electionOn(t, lock, true)
		e.standDown = true
		l := newLifecycle(logr.Discard(), background, 30*time.Second, e)
		mustAdd(t, l, &testRunnable{"leader", j, time.Second}, replicaRunnable{&testRunnable{"other", j, 0}}, warmupTestRunnable{&testRunnable{"warm", j, 0}})
		r := startLifecycle(t, l)
		<-l.elected
		for i := range 3 {
			time.Sleep(time.Minute)
			if got := status(t, "lease"); got != 1 {
				t.Errorf("round %d: status %g while leading", i, got)
			}
			lock.Fail(errors.New("partition"))
			time.Sleep(15 * time.Second)
			if j.count("stop leader") != i+1 || j.has("stop other") || j.has("cold warm") {
				t.Errorf("round %d, after the loss:\n%s", i, j)
			}
			if got := status(t, "lease"); got != 0 {
				t.Errorf("round %d: status %g after the loss", i, got)
			}
			lock.Fail(nil)
			time.Sleep(20 * time.Second)
			if j.count("start leader") != i+2 || j.count("start other") != 1 {
				t.Errorf("round %d, after the trouble:\n%s", i, j)
			}
		}
		r.cancel()
		if err := <-r.ended; err != nil {
			t.Error(err)
		}
		if now, _ := board.Record(); now.HolderIdentity != "" {
			t.Errorf("not released: %+v", now)
		}
	})
}

func TestStandDownTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lock := (&fake.Board{}).Lock("a")
		e := electionOn(t, lock, true)
		e.standDown = true
		l := newLifecycle(logr.Discard(), background, 5*time.Second, e)
		mustAdd(t, l, &testRunnable{"stubborn", &eventLog{}, time.Hour})
		r := startLifecycle(t, l)
		<-l.elected
		lock.Fail(errors.New("partition"))
		err := <-r.ended
		if !errors.Is(err, leaderelection.ErrLost) || !strings.Contains(err.Error(), "stubborn") {
			t.Errorf("ended with: %v", err)
		}
		time.Sleep(time.Hour)
	})
}

// The lease is lost after 12 s, the stop begins after 13 s, and the lease expires after 15 s.
func TestStopDuringStandDown(t *testing.T) {
	for stopTime, wantErr := range map[time.Duration]error{2 * time.Second: nil, 10 * time.Second: leaderelection.ErrLost} {
		synctest.Test(t, func(t *testing.T) {
			lock := (&fake.Board{}).Lock("a")
			e := electionOn(t, lock, true)
			e.standDown = true
			j := &eventLog{}
			l := newLifecycle(logr.Discard(), background, 30*time.Second, e)
			mustAdd(t, l, &testRunnable{"slow", j, stopTime})
			r := startLifecycle(t, l)
			<-l.elected
			synctest.Wait()
			lock.Fail(errors.New("partition"))
			time.Sleep(13 * time.Second)
			r.cancel()
			if err := <-r.ended; !errors.Is(err, wantErr) {
				t.Errorf("with a runnable that stops in %s: got %v, want %v", stopTime, err, wantErr)
			}
			if wantErr != nil {
				time.Sleep(stopTime) // Start has left the runnable behind
			}
			if j.count("stop slow") != 1 || j.count("start slow") != 1 {
				t.Errorf("journal:\n%s", j)
			}
		})
	}
}

// status returns the value of the metric for a lease.
func status(t *testing.T, name string) float64 {
	t.Helper()
	reg := prometheus.NewRegistry()
	reg.MustRegister(masterStatus)
	families, err := reg.Gather()
	if err != nil || len(families) != 1 || families[0].GetName() != "leader_election_master_status" {
		t.Fatalf("%v, %v", families, err)
	}
	for _, m := range families[0].Metric {
		if l := m.Label[0]; l.GetName() == "name" && l.GetValue() == name {
			return m.Gauge.GetValue()
		}
	}
	t.Fatalf("no series for %s", name)
	return 0
}

// The leader gives up 12 s after its last renewal, and the lease expires 3 s later.
func TestGracePeriodAfterALostLease(t *testing.T) {
	for grace, want := range map[time.Duration]time.Duration{0: 12 * time.Second, time.Second: 13 * time.Second, -1: 15 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			lock := (&fake.Board{}).Lock("a")
			l := newLifecycle(logr.Discard(), background, grace, electionOn(t, lock, true))
			mustAdd(t, l, &testRunnable{"stubborn", &eventLog{}, time.Hour})
			time.AfterFunc(time.Second, func() { lock.Fail(errors.New("partition")) })
			began := time.Now()
			contains(t, text(l.run(t.Context())), "leader election lost")
			within(t, fmt.Sprint("ended with the grace period ", grace), time.Since(began), want, want)
			time.Sleep(2 * time.Hour)
		})
	}
}

func TestTroubleWithTheLeaseIsLogged(t *testing.T) {
	for want, stopAfter := range map[string]time.Duration{"Could not release the lease": 0, "Lost the leadership": time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestServer(0)
			o := w.electionOptions()
			logger, logged := logTo()
			o.Logger, o.LeaderElectionStandDown = logger, true
			stop := start(t, w.newManager(t, o))
			time.Sleep(time.Second)
			w.partitioned.Store(true)
			time.Sleep(stopAfter)
			must(t, stop())
			contains(t, logged(), want, "partition")
		})
	}
}
