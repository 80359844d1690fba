// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// testBoard is a record that several locks share, with the rules of an API
// server.
type testBoard struct {
	mu      sync.Mutex
	record  *Record
	version int
	writes  []Record
}

// state returns the current record, or the zero value, and all records ever
// written.
func (b *testBoard) state() (now Record, writes []Record) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.record != nil {
		now = *b.record
	}
	return now, slices.Clone(b.writes)
}

// testLock is the lock of one candidate. Its settings can be changed while it
// is used.
type testLock struct {
	board *testBoard
	id    string

	mu          sync.Mutex
	version     int
	delay       time.Duration // before each response
	fail        error         // returned instead of each response
	loseAnswers bool          // writes are stored, but the response is lost
	events      []string
}

var leases = schema.GroupResource{Group: "coordination.k8s.io", Resource: "leases"}

func (l *testLock) call(ctx context.Context, write bool, do func() error) error {
	l.mu.Lock()
	delay, fail, mute := l.delay, l.fail, l.loseAnswers
	l.mu.Unlock()
	if fail != nil {
		return fail
	}
	l.board.mu.Lock()
	err := do()
	l.board.mu.Unlock()
	if mute && write {
		<-ctx.Done()
		return ctx.Err()
	}
	if delay > 0 {
		if e := sleep(ctx, delay); e != nil {
			return e
		}
	}
	return err
}

func (l *testLock) set(f func(*testLock)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l)
}

func (l *testLock) Get(ctx context.Context) (r *Record, err error) {
	err = l.call(ctx, false, func() error {
		if l.board.record == nil {
			return apierrors.NewNotFound(leases, "x")
		}
		r, l.version = new(*l.board.record), l.board.version
		return nil
	})
	return r, err
}

func (l *testLock) Create(ctx context.Context, r Record) error {
	return l.call(ctx, true, func() error {
		if l.board.record != nil {
			return apierrors.NewAlreadyExists(leases, "x")
		}
		l.store(r)
		return nil
	})
}

func (l *testLock) Update(ctx context.Context, r Record) error {
	return l.call(ctx, true, func() error {
		switch {
		case l.board.record == nil:
			return apierrors.NewNotFound(leases, "x")
		case l.version != l.board.version:
			return apierrors.NewConflict(leases, "x", errors.New("written meanwhile"))
		}
		l.store(r)
		return nil
	})
}

func (l *testLock) store(r Record) {
	l.board.record = &r
	l.board.version++
	l.version = l.board.version
	l.board.writes = append(l.board.writes, r)
}

func (l *testLock) RecordEvent(e string) {
	l.set(func(l *testLock) { l.events = append(l.events, e) })
}
func (l *testLock) Identity() string { return l.id }
func (l *testLock) Describe() string { return "ns/x" }

var defaults = Timing{LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second}

func candidate(t *testing.T, b *testBoard, id string) (*Elector, *testLock) {
	t.Helper()
	l := &testLock{board: b, id: id}
	e, err := NewElector(l, defaults, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	return e, l
}

// lead acquires the lease and fails the test if another candidate has it.
func lead(t *testing.T, e *Elector) *Term {
	t.Helper()
	began := time.Now()
	term, err := e.Campaign(t.Context())
	if err != nil || time.Since(began) != 0 {
		t.Fatalf("not leading at once: %v after %s", err, time.Since(began))
	}
	return term
}

func within(t *testing.T, what string, got, least, most time.Duration) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s after %s, want %s to %s", what, got, least, most)
	}
}

func TestTimingValidate(t *testing.T) {
	for _, c := range []struct {
		lease, renew, retry time.Duration
		ok                  bool
	}{
		{15, 10, 2, true},
		{10, 10, 2, false},
		{10, 15, 2, false},
		{15, 10, 9, false},
		{15, 12, 10, false},
		{14, 13, 10, true},
		{15, 10, 0, false},
		{15, 10, -1, false},
	} {
		err := Timing{c.lease * time.Second, c.renew * time.Second, c.retry * time.Second}.Validate()
		if (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if _, err := NewElector(&testLock{}, defaults, logr.Discard()); err == nil {
		t.Error("a lock without identity was accepted")
	}
}

func TestHoldRenews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &testBoard{}
		e, l := candidate(t, b, "a")
		start := time.Now()
		term := lead(t, e)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := e.Hold(ctx, term); err != nil {
			t.Fatal(err)
		}
		last, writes := b.state()
		if n := len(writes); n < 28 || n > 32 {
			t.Errorf("%d writes in a minute, want one each 2 s", n)
		}
		want := Record{HolderIdentity: "a", LeaseDurationSeconds: 15, AcquireTime: start, RenewTime: last.RenewTime}
		if !last.same(want) {
			t.Errorf("record %+v, want %+v", last, want)
		}
		if since := time.Since(last.RenewTime); since > 2*time.Second {
			t.Errorf("last renewal %s ago", since)
		}
		if term.End() != 0 {
			t.Error("writes under way")
		}
		if !slices.Equal(l.events, []string{"became leader", "stopped leading"}) {
			t.Errorf("events: %q", l.events)
		}
	})
}

// TestRelease checks that another candidate becomes the leader soon after a
// release.
func TestRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &testBoard{}
		a, _ := candidate(t, b, "a")
		term := lead(t, a)
		won := make(chan time.Time, 1)
		go func() {
			e, _ := candidate(t, b, "b")
			if term, err := e.Campaign(t.Context()); err == nil {
				won <- time.Now()
				term.End()
			}
		}()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if err := a.Hold(ctx, term); err != nil {
			t.Fatal(err)
		}
		term.End()
		released := time.Now()
		if err := a.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		given, _ := b.state()
		if given.HolderIdentity != "" || given.LeaseDurationSeconds != 1 || given.LeaderTransitions != 0 {
			t.Errorf("released record: %+v", given)
		}
		within(t, "b leads", (<-won).Sub(released), 0, 3*time.Second)
		taken, before := b.state()
		if taken.HolderIdentity != "b" || taken.LeaderTransitions != 1 {
			t.Errorf("record: %+v", taken)
		}
		err := a.Release(t.Context())
		if _, after := b.state(); err != nil || len(after) != len(before) {
			t.Errorf("releasing another's lease: %v, %d writes", err, len(after)-len(before))
		}
	})
}

// TestExpiredLeaseIsAcquired checks that candidates wait until the lease has
// expired, and not much longer, if it was not released.
func TestExpiredLeaseIsAcquired(t *testing.T) {
	for _, stepDown := range []string{"release off", "kill -9"} {
		t.Run(stepDown, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &testBoard{}
				a, _ := candidate(t, b, "a")
				term := lead(t, a)
				won := make(chan time.Time, 1)
				go func() {
					e, _ := candidate(t, b, "b")
					if term, err := e.Campaign(t.Context()); err == nil {
						won <- time.Now()
						term.End()
					}
				}()
				ctx, cancel := context.WithTimeout(t.Context(), 31*time.Second)
				defer cancel()
				if err := a.Hold(ctx, term); err != nil {
					t.Fatal(err)
				}
				if stepDown == "release off" {
					term.End()
				}
				record, _ := b.state()
				silent := record.RenewTime
				// b sees the last renewal up to one (jittered) retry after it was written.
				within(t, "b leads", (<-won).Sub(silent), 15*time.Second, 15*time.Second+2400*time.Millisecond+200*time.Millisecond)
			})
		})
	}
}

func TestClockOfHolderIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The clock of the holder is an hour ahead or behind; its lease must have the normal length.
		for _, off := range []time.Duration{time.Hour, -time.Hour} {
			b := &testBoard{record: &Record{HolderIdentity: "z", LeaseDurationSeconds: 15, RenewTime: time.Now().Add(off)}, version: 1}
			e, _ := candidate(t, b, "a")
			began := time.Now()
			term, err := e.Campaign(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			within(t, "leading", time.Since(began), 15*time.Second, 15200*time.Millisecond)
			term.End()
		}
	})
}

// seenLock is a lock whose process saw the record earlier.
type seenLock struct {
	*testLock
	at time.Time
}

func (l *seenLock) Get(ctx context.Context) (*Record, error) {
	r, err := l.testLock.Get(ctx)
	if err == nil {
		r.SeenAt = l.at
	}
	return r, err
}

// TestSeenAt checks that a candidate waits only for the rest of a lease if its process has seen the record before.
func TestSeenAt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &testBoard{record: &Record{HolderIdentity: "z", LeaseDurationSeconds: 15, RenewTime: time.Now()}, version: 1}
		began := time.Now()
		time.Sleep(10 * time.Second)
		e, err := NewElector(&seenLock{&testLock{board: b, id: "a"}, began}, defaults, logr.Discard())
		if err != nil {
			t.Fatal(err)
		}
		term, err := e.Campaign(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		within(t, "leading", time.Since(began), 15*time.Second, 15200*time.Millisecond)
		term.End()
	})
}

// TestLeaseDeletedWhileAcquiring checks that a candidate creates a lease that was deleted after it had read it.
func TestLeaseDeletedWhileAcquiring(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &testBoard{record: &Record{RenewTime: time.Now()}, version: 1}
		e, l := candidate(t, b, "a")
		l.set(func(l *testLock) { l.delay = 100 * time.Millisecond })
		time.AfterFunc(50*time.Millisecond, func() {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.record = nil
		})
		began := time.Now()
		term, err := e.Campaign(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		within(t, "leading", time.Since(began), 0, time.Second)
		term.End()
	})
}

// TestLeaseDeletedAfterLeaderFailed checks that a candidate for a shard soon notices that the lease of a dead leader was deleted.
func TestLeaseDeletedAfterLeaderFailed(t *testing.T) {
	for after := 8 * time.Second; after < 15*time.Second; after += time.Second {
		t.Run(after.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &testBoard{record: &Record{HolderIdentity: "z", LeaseDurationSeconds: 15, RenewTime: time.Now()}, version: 1}
				e, l := candidate(t, b, "a")
				began := time.Now()
				e.lock = &seenLock{l, began}
				time.AfterFunc(after, func() {
					b.mu.Lock()
					defer b.mu.Unlock()
					b.record = nil
				})
				term, err := e.Campaign(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				within(t, "leading", time.Since(began), after, after+defaults.RetryPeriod/3)
				term.End()
			})
		})
	}
}

// TestHolderClockJumps checks that a leader whose clock is changed keeps its
// lease as long as it renews it.
func TestHolderClockJumps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &testBoard{record: &Record{HolderIdentity: "z", LeaseDurationSeconds: 15, RenewTime: time.Now()}, version: 1}
		e, _ := candidate(t, b, "a")
		led := make(chan time.Time, 1)
		go func() {
			term, err := e.Campaign(t.Context())
			if err != nil {
				t.Error(err)
				return
			}
			led <- time.Now()
			term.End()
		}()
		var last time.Time
		for _, jump := range []time.Duration{time.Hour, -time.Hour, 0, -24 * time.Hour, 24 * time.Hour, -time.Second, 0} {
			time.Sleep(10 * time.Second)
			last = time.Now()
			b.mu.Lock()
			b.record = &Record{HolderIdentity: "z", LeaseDurationSeconds: 15, RenewTime: last.Add(jump)}
			b.version++
			b.mu.Unlock()
		}
		// The candidate sees the last renewal within a retry period and waits from then on.
		within(t, "leading", (<-led).Sub(last), 15*time.Second, 15*time.Second+2*defaults.RetryPeriod)
	})
}

// TestTermUsesMonotonicClock checks that changing the system time does not
// change the length of a term.
func TestTermUsesMonotonicClock(t *testing.T) {
	e, _ := candidate(t, &testBoard{}, "a")
	term, err := e.Campaign(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer term.End()
	monotonic := func(at time.Time) bool { return strings.Contains(at.String(), " m=") }
	if !monotonic(term.renewed) {
		t.Errorf("the term began at %v", term.renewed)
	}
	led, err := e.tryAcquireOrRenew(t.Context(), term)
	if err != nil || !led || !term.renew(e.writeSentAt) {
		t.Fatalf("not renewed: %v", err)
	}
	if !monotonic(term.renewed) || !monotonic(e.observedAt) {
		t.Errorf("renewed at %v, the record seen at %v", term.renewed, e.observedAt)
	}
}

func TestLostAtRenewDeadline(t *testing.T) {
	for name, broke := range map[string]func(*testLock){
		"refused":           func(l *testLock) { l.fail = apierrors.NewServiceUnavailable("gone") },
		"no answer":         func(l *testLock) { l.delay = time.Hour },
		"answers are lost":  func(l *testLock) { l.loseAnswers = true },
		"answer comes late": func(l *testLock) { l.delay = 11 * time.Second },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &testBoard{}
				e, l := candidate(t, b, "a")
				began := time.Now()
				term := lead(t, e)
				l.set(broke)
				err := e.Hold(t.Context(), term)
				if !errors.Is(err, ErrLost) {
					t.Fatalf("Hold: %v", err)
				}
				within(t, "lost", time.Since(began), 10*time.Second, 10*time.Second)
				if _, _, err := term.Begin(t.Context()); !errors.Is(err, ErrTermOver) {
					t.Errorf("a write after the loss: %v", err)
				}
			})
		})
	}
}

func TestRenewalErrorsAreRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &testBoard{}
		e, l := candidate(t, b, "a")
		term := lead(t, e)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		held := make(chan error, 1)
		go func() { held <- e.Hold(ctx, term) }()
		for _, broke := range []func(*testLock){
			func(l *testLock) { l.fail = apierrors.NewServiceUnavailable("gone") },
			func(l *testLock) { l.delay = time.Second },
		} {
			l.set(broke)
			time.Sleep(7 * time.Second)
			l.set(func(l *testLock) { l.fail, l.delay = nil, 0 })
			time.Sleep(7 * time.Second)
		}
		// Another client changes the labels, and then deletes the lease.
		b.mu.Lock()
		b.version++
		b.mu.Unlock()
		time.Sleep(5 * time.Second)
		b.mu.Lock()
		b.record = nil
		b.mu.Unlock()
		time.Sleep(5 * time.Second)
		if r, _ := b.state(); r.HolderIdentity != "a" {
			t.Errorf("record: %+v", r)
		}
		if err := <-held; err != nil {
			t.Errorf("Hold: %v", err)
		}
		term.End()
	})
}

func TestStolenLeaseEndsTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &testBoard{}
		e, _ := candidate(t, b, "a")
		term := lead(t, e)
		b.mu.Lock()
		b.record = &Record{HolderIdentity: "thief", LeaseDurationSeconds: 15, RenewTime: time.Now()}
		b.version++
		b.mu.Unlock()
		began := time.Now()
		if err := e.Hold(t.Context(), term); !errors.Is(err, ErrLost) || err.Error() != "leader election lost: thief is the leader" {
			t.Fatalf("Hold: %v", err)
		}
		within(t, "lost", time.Since(began), 0, 2*time.Second)
		if _, _, err := term.Begin(t.Context()); !errors.Is(err, ErrTermOver) {
			t.Errorf("a write after the theft: %v", err)
		}
	})
}

// TestAcquireWithLostAnswer checks a write whose response is lost: the next
// attempt must find out whether the process is the leader.
func TestAcquireWithLostAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &testBoard{record: &Record{RenewTime: time.Now()}, version: 1}
		e, l := candidate(t, b, "a")
		l.set(func(l *testLock) { l.loseAnswers = true })
		time.AfterFunc(5*time.Second, func() { l.set(func(l *testLock) { l.loseAnswers = false }) })
		began := time.Now()
		term, err := e.Campaign(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer term.End()
		within(t, "leading", time.Since(began), 10*time.Second, 12500*time.Millisecond)
		if r, writes := b.state(); r.HolderIdentity != "a" || r.LeaderTransitions != 1 || len(writes) != 2 {
			t.Errorf("record after %d writes: %+v", len(writes), r)
		}
	})
}

// TestTermStartsWhenWriteIsSent checks that the term is measured from when the
// write was sent, not from the start of the attempt.
func TestTermStartsWhenWriteIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &testBoard{record: &Record{RenewTime: time.Now()}, version: 1}
		e, l := candidate(t, b, "a")
		l.set(func(l *testLock) { l.delay = 4 * time.Second })
		term, err := e.Campaign(t.Context()) // 4 s to read, 4 s to write
		if err != nil {
			t.Fatal(err)
		}
		if left := time.Until(term.Expires()); left != 11*time.Second {
			t.Errorf("%s left of the term, want 11s", left)
		}
		term.End()
	})
}

func TestOneLeaderAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &testBoard{}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		var mu sync.Mutex
		writing, terms := "", 0
		var wg sync.WaitGroup
		for _, id := range []string{"a", "b", "c"} {
			wg.Go(func() {
				e, l := candidate(t, b, id)
				for round := 0; ctx.Err() == nil; round++ {
					term, err := e.Campaign(ctx)
					if err != nil {
						return
					}
					// It writes for a while, then loses its connection and still tries to write.
					go func() {
						time.Sleep(time.Duration(20+7*round) * time.Second)
						l.set(func(l *testLock) { l.fail = errors.New("cut off") })
						time.Sleep(40 * time.Second)
						l.set(func(l *testLock) { l.fail = nil })
					}()
					var writer sync.WaitGroup
					writer.Go(func() {
						mu.Lock()
						terms++
						mu.Unlock()
						for {
							_, done, err := term.Begin(ctx)
							if err != nil {
								return
							}
							mu.Lock()
							if writing != "" {
								t.Errorf("%s writes while %s does", id, writing)
							}
							writing = id
							mu.Unlock()
							time.Sleep(50 * time.Millisecond)
							mu.Lock()
							writing = ""
							mu.Unlock()
							done()
						}
					})
					_ = e.Hold(ctx, term)
					writer.Wait()
					term.End()
					_ = sleep(ctx, time.Minute)
				}
			})
		}
		wg.Wait()
		if terms < 5 {
			t.Errorf("%d terms", terms)
		}
		time.Sleep(2 * time.Minute) // until the timers of the last round have fired
	})
}

func TestRecordsOfATerm(t *testing.T) {
	for transitions, before := range map[int]*Record{0: nil, 4: {LeaseDurationSeconds: 99, LeaderTransitions: 3, SeenAt: time.Unix(1, 0)}} {
		synctest.Test(t, func(t *testing.T) {
			b, began := &testBoard{record: before}, time.Now()
			e, _ := candidate(t, b, "a")
			e.timing.LeaseDuration += time.Nanosecond // rounded up
			leaderIs := func(want string) {
				t.Helper()
				if got, self := e.Leader(); got != want || self != (want == "a") {
					t.Errorf("the leader is %q (self: %t), want %q", got, self, want)
				}
			}
			leaderIs("")
			lead(t, e).End()
			leaderIs("a")
			time.Sleep(time.Second)
			ended := time.Now()
			err := e.Release(t.Context())
			leaderIs("")
			want := []Record{
				{HolderIdentity: "a", LeaseDurationSeconds: 16, AcquireTime: began, RenewTime: began, LeaderTransitions: transitions},
				{LeaseDurationSeconds: 1, AcquireTime: ended, RenewTime: ended, LeaderTransitions: transitions},
			}
			if _, got := b.state(); err != nil || !slices.Equal(got, want) {
				t.Errorf("wrote %+v with %v, want %+v", got, err, want)
			}
		})
	}
}

// Both candidates read before either writes.
func TestOneOfTwoSimultaneousCandidatesWins(t *testing.T) {
	for _, before := range []*Record{nil, {}} {
		synctest.Test(t, func(t *testing.T) {
			b := &testBoard{record: before}
			quick, _ := candidate(t, b, "quick")
			slow, l := candidate(t, b, "slow")
			l.delay = time.Second
			go func() {
				time.Sleep(time.Millisecond)
				_, _ = quick.tryAcquireOrRenew(t.Context(), nil)
			}()
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			_, err := slow.Campaign(ctx)
			if leader, _ := slow.Leader(); !errors.Is(err, context.DeadlineExceeded) || leader != "quick" {
				t.Errorf("got %v and the leader %q", err, leader)
			}
		})
	}
}

func TestOnlyAStoredUpdateExtendsTheTerm(t *testing.T) {
	for _, c := range []struct {
		holder         string
		stored, wantAt time.Duration
	}{{"a", 0, 0}, {"a", time.Second, time.Second}, {"a", 2 * time.Second, 2 * time.Second}, {"other", time.Second, 0}} {
		synctest.Test(t, func(t *testing.T) {
			b, began := &testBoard{}, time.Now()
			e, l := candidate(t, b, "a")
			term := lead(t, e)
			defer term.End()
			l.fail = errors.New("no answer")
			for range 2 {
				time.Sleep(time.Second)
				_, _ = e.tryAcquireOrRenew(t.Context(), term)
			}
			l.fail = nil
			b.record.HolderIdentity, b.record.RenewTime = c.holder, began.Add(c.stored)
			b.version++
			time.Sleep(time.Second)
			_, err := e.tryAcquireOrRenew(t.Context(), term)
			if got := term.Expires().Sub(began) - defaults.LeaseDuration; err != nil || got != c.wantAt {
				t.Errorf("%+v: the term counts from %s, with %v", c, got, err)
			}
		})
	}
}

func TestOnlyCandidatesForAnOverdueShardTryMoreOften(t *testing.T) {
	for _, c := range []struct {
		holder    string
		age, want time.Duration
		err       error
	}{
		{"z", 3 * time.Second, 2 * time.Second, nil},
		{"z", 5 * time.Second, time.Second / 2, nil},
		{"z", 5 * time.Second, 2 * time.Second, errors.New("down")},
		{"", 0, 2 * time.Second, errors.New("down")},
	} {
		synctest.Test(t, func(t *testing.T) {
			e, _ := candidate(t, &testBoard{}, "a")
			e.observe(&Record{HolderIdentity: c.holder, LeaseDurationSeconds: 15, SeenAt: time.Now().Add(-c.age)})
			for range 100 {
				within(t, fmt.Sprintf("%+v: next attempt", c), e.retryDelay(c.err), c.want, c.want*12/10)
			}
		})
	}
}

func TestOnlyStoredValuesMakeARecordNew(t *testing.T) {
	at, later := time.Unix(1, 0), time.Unix(2, 0)
	for other, want := range map[Record]bool{
		{AcquireTime: at.UTC(), RenewTime: at.UTC(), SeenAt: later}: true,
		{AcquireTime: later, RenewTime: at}:                         false,
		{AcquireTime: at, RenewTime: later}:                         false,
		{AcquireTime: at, RenewTime: at, HolderIdentity: "b"}:       false,
	} {
		if got := other.same(Record{AcquireTime: at, RenewTime: at}); got != want {
			t.Errorf("%+v is the same: %t", other, got)
		}
	}
}
