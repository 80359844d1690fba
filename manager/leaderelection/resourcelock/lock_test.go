// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package resourcelock_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"go.uber.org/goleak"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	clientgo "k8s.io/client-go/tools/leaderelection"
	clientgolock "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/resourcelock"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var timing = leaderelection.Timing{LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second}

// clientGoLock returns a client-go lock.
func clientGoLock(t *testing.T, s *servertest.Server, id string) clientgolock.Interface {
	t.Helper()
	client, err := coordinationclient.NewForConfig(s.Config())
	if err != nil {
		t.Fatal(err)
	}
	return &clientgolock.LeaseLock{
		LeaseMeta: metav1.ObjectMeta{Namespace: "ns", Name: "lease"}, Client: client,
		LockConfig: clientgolock.ResourceLockConfig{Identity: id}, Labels: map[string]string{"theirs": "1"},
	}
}

func ourLock(t *testing.T, s *servertest.Server) leaderelection.Lock {
	t.Helper()
	l, err := leaderelection.NewResourceLock(s.Config(), nil, leaderelection.Options{
		LeaderElection: true, LeaderElectionID: "lease", LeaderElectionNamespace: "ns", LeaderLabels: map[string]string{"ours": "1"},
	})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// leadWithClientGo becomes the leader with client-go's elector, stays it for d,
// and releases the lease.
func leadWithClientGo(t *testing.T, ctx context.Context, s *servertest.Server, d time.Duration) (began, ended time.Time) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	e, err := clientgo.NewLeaderElector(clientgo.LeaderElectionConfig{
		Lock: clientGoLock(t, s, "theirs"), LeaseDuration: timing.LeaseDuration, RenewDeadline: timing.RenewDeadline, RetryPeriod: timing.RetryPeriod,
		ReleaseOnCancel: true,
		Callbacks: clientgo.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				began = time.Now()
				select {
				case <-time.After(d):
				case <-ctx.Done():
					t.Error("they lost the lease")
				}
				ended = time.Now()
				cancel()
			},
			OnStoppedLeading: func() {},
		},
	})
	if err != nil {
		t.Error(err)
		return
	}
	e.Run(ctx)
	return began, ended
}

// leadWithWherry does the same with our Elector.
func leadWithWherry(t *testing.T, ctx context.Context, lock leaderelection.Lock, d time.Duration) (began, ended time.Time) {
	e, err := leaderelection.NewElector(lock, timing, logr.Discard())
	if err != nil {
		t.Error(err)
		return
	}
	term, err := e.Campaign(ctx)
	if err != nil {
		t.Error(err)
		return
	}
	began = time.Now()
	hold, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	if err := e.Hold(hold, term); err != nil {
		t.Errorf("we lost the lease: %v", err)
	}
	ended = time.Now()
	term.End()
	if err := e.Release(ctx); err != nil {
		t.Error(err)
	}
	return began, ended
}

// TestAlternatingWithClientGo checks that both libraries can use one lease
// alternately, as during a migration.
func TestAlternatingWithClientGo(t *testing.T) {
	for _, c := range []struct {
		name string
		lock func(*testing.T, *servertest.Server) leaderelection.Lock
	}{
		{"our lock", ourLock},
		{"a lock of client-go's", func(t *testing.T, s *servertest.Server) leaderelection.Lock {
			return resourcelock.New(clientGoLock(t, s, "ours"))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := servertest.New()
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour) // in case the lease is never released
				defer cancel()
				var last time.Time // when the previous leader released the lease
				for turn := range 3 {
					done := make(chan struct{})
					var began, ended time.Time
					go func() {
						defer close(done)
						time.Sleep(time.Second)
						began, ended = leadWithClientGo(t, ctx, s, 40*time.Second)
					}()
					ourBegan, ourEnded := leadWithWherry(t, ctx, c.lock(t, s), 30*time.Second)
					<-done
					if ourBegan.Before(last) || ourBegan.After(last.Add(5*time.Second)) && turn > 0 {
						t.Errorf("turn %d: we began %s after they ended", turn, ourBegan.Sub(last))
					}
					// client-go waits up to 2.2 retry periods.
					if wait := began.Sub(ourEnded); wait < 0 || wait > 5*time.Second {
						t.Errorf("turn %d: they began %s after we ended", turn, wait)
					}
					last = ended
				}
				lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "lease"}}
				s.Load(lease)
				if *lease.Spec.HolderIdentity != "" || *lease.Spec.LeaseTransitions != 5 || lease.Labels["theirs"] != "1" {
					t.Errorf("lease: %+v, %v", lease.Spec, lease.Labels)
				}
			})
		})
	}
}

// TestWaitForLeaseOfOtherLibrary checks that each library respects a valid
// lease of the other, and acquires an expired one.
func TestWaitForLeaseOfOtherLibrary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := servertest.New()
		e, err := leaderelection.NewElector(ourLock(t, s), timing, logr.Discard())
		if err != nil {
			t.Fatal(err)
		}
		term, err := e.Campaign(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		hold, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		limit, done2 := context.WithTimeout(t.Context(), time.Hour)
		defer done2()
		done := make(chan struct{})
		var began time.Time
		go func() {
			defer close(done)
			began, _ = leadWithClientGo(t, limit, s, time.Second)
		}()
		if err := e.Hold(hold, term); err != nil {
			t.Fatal(err)
		}
		lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "lease"}}
		s.Load(lease)
		renewed := lease.Spec.RenewTime.Time
		<-done
		if wait := began.Sub(renewed); wait < 15*time.Second || wait > 24*time.Second {
			t.Errorf("they began %s after our last renewal", wait)
		}
		term.End()
	})
}

func TestBothLocksReadWhatTheOtherWrites(t *testing.T) {
	plain := leaderelection.Record{
		HolderIdentity: "a", LeaseDurationSeconds: 15, AcquireTime: time.Unix(1, 0), RenewTime: time.Unix(2, 3000), LeaderTransitions: 4,
	}
	coordinated := plain
	coordinated.Strategy, coordinated.PreferredHolder = coordinationv1.OldestEmulationVersion, "b"
	for i := range 2 {
		s := servertest.New()
		locks := []leaderelection.Lock{ourLock(t, s), resourcelock.New(clientGoLock(t, s, "a"))}
		writer, reader := locks[i], locks[1-i]
		write := writer.Create
		for _, want := range []leaderelection.Record{coordinated, plain} {
			writeErr := write(t.Context(), want)
			got, err := reader.Get(t.Context())
			if writeErr != nil || err != nil || *got != want {
				t.Errorf("%T wrote %+v with %v, and the other read %+v with %v", writer, want, writeErr, got, err)
			}
			write = writer.Update
		}
		err := writer.Create(t.Context(), plain)
		if !apierrors.IsAlreadyExists(err) {
			t.Errorf("%T: a second Create returned %v", writer, err)
		}
	}
}
