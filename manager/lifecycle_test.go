// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
	"github.com/wherry-dev/wherry/webhook"
)

// eventLog records events in order.
type eventLog struct {
	mu    sync.Mutex
	lines []string
}

func (j *eventLog) add(line string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, line)
}

func (j *eventLog) has(line string) bool { return j.count(line) > 0 }

func (j *eventLog) count(line string) (n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, l := range j.lines {
		if l == line {
			n++
		}
	}
	return n
}

func (j *eventLog) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.lines, "\n")
}

// testRunnable records its start and stop. It belongs to stageElected; the
// types below belong to other stages.
type testRunnable struct {
	name  string
	j     *eventLog
	stops time.Duration // how long it takes to stop; negative means forever
}

func (p *testRunnable) Start(ctx context.Context) error {
	p.j.add("start " + p.name)
	<-ctx.Done()
	if p.stops < 0 {
		select {}
	}
	time.Sleep(p.stops)
	p.j.add("stop " + p.name)
	return nil
}

func (p *testRunnable) String() string { return p.name }

type replicaRunnable struct{ *testRunnable }

func (replicaRunnable) NeedLeaderElection() bool { return false }

type httpRunnable struct{ *testRunnable }

func (httpRunnable) AddExtraHandler(string, http.Handler) error { return nil }
func (httpRunnable) NeedLeaderElection() bool                   { return false }

type webhookRunnable struct {
	*testRunnable
	webhook.Server
}

func (w webhookRunnable) Start(ctx context.Context) error { return w.testRunnable.Start(ctx) }

// conversionRunnable becomes ready after a delay and needs time to stop.
type conversionRunnable struct {
	replicaRunnable
	atStop func()
}

func (c conversionRunnable) Start(ctx context.Context) error {
	defer c.atStop()
	return c.testRunnable.Start(ctx)
}

func (c conversionRunnable) WaitForConversions(ctx context.Context) bool {
	select {
	case <-time.After(2 * time.Second):
		c.j.add("written " + c.name)
		return true
	case <-ctx.Done():
		return false
	}
}

type warmupTestRunnable struct{ *testRunnable }

func (w warmupTestRunnable) Warmup(ctx context.Context) error {
	w.j.add("warm " + w.name)
	<-ctx.Done()
	w.j.add("cold " + w.name)
	return nil
}

// cacheRunnable syncs after a delay.
type cacheRunnable struct {
	*testRunnable
	cache.Cache
	syncs time.Duration
}

func (c *cacheRunnable) Start(ctx context.Context) error { return c.testRunnable.Start(ctx) }
func (c *cacheRunnable) GetCache() cache.Cache           { return c }
func (c *cacheRunnable) WaitForCacheSync(ctx context.Context) bool {
	select {
	case <-time.After(c.syncs):
		c.j.add("synced " + c.name)
		return true
	case <-ctx.Done():
		return false
	}
}

func background() context.Context { return context.Background() }

// logTo returns a logger and a function that returns its lines.
func logTo() (logr.Logger, func() string) {
	j := &eventLog{}
	return funcr.New(func(_, args string) { j.add(args) }, funcr.Options{}), j.String
}

// lease has the default timing.
var lease = leaderelection.Timing{LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second}

func electionOn(t *testing.T, lock leaderelection.Lock, release bool) *election {
	t.Helper()
	e, err := newElection("lease", lock, lease, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	e.release = release
	return e
}

func mustAdd(t *testing.T, l *lifecycle, rs ...Runnable) {
	t.Helper()
	for _, r := range rs {
		if err := l.add(r); err != nil {
			t.Fatal(err)
		}
	}
}

func TestStartAndStopOrder(t *testing.T) {
	for _, elects := range []bool{false, true} {
		t.Run(fmt.Sprintf("election %v", elects), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var e *election
				board := &fake.Board{}
				if elects {
					e = electionOn(t, board.Lock("a"), true)
				}
				j := &eventLog{}
				l := newLifecycle(logr.Discard(), background, time.Minute, e)
				mustAdd(t, l,
					&testRunnable{"leader", j, time.Second},
					warmupTestRunnable{&testRunnable{"warm", j, time.Second}},
					replicaRunnable{&testRunnable{"other", j, 2 * time.Second}},
					&cacheRunnable{testRunnable: &testRunnable{"cache", j, time.Second}, syncs: 3 * time.Second},
					webhookRunnable{testRunnable: &testRunnable{"webhook", j, time.Second}},
					conversionRunnable{replicaRunnable{&testRunnable{"conversion", j, time.Second}}, func() {
						if r, _ := board.Record(); elects && r.HolderIdentity == "" {
							t.Error("the lease went first: the fence refuses to put the conversions back")
						}
					}},
					httpRunnable{&testRunnable{"http", j, time.Second}},
				)
				ctx, cancel := context.WithCancel(t.Context())
				go func() {
					<-l.elected
					time.Sleep(10 * time.Second)
					j.add("cancel")
					cancel()
				}()
				if err := l.run(ctx); err != nil {
					t.Fatal(err)
				}
				got := j.String()
				before := func(a, b string) {
					t.Helper()
					if i, k := strings.Index(got, a), strings.Index(got, b); i < 0 || k < 0 || i > k {
						t.Errorf("%q is not before %q in:\n%s", a, b, got)
					}
				}
				for _, o := range []string{
					"synced cache < start other < cancel",
					"start cache < synced cache < start leader",
					"start webhook < written conversion < start cache",
					"stop leader < stop conversion < stop cache",
					"synced cache < warm warm < cancel",
					"start http < synced cache",
					"cancel < stop other < stop leader < stop cache < stop webhook < stop http",
					"cold warm < stop leader",
					"stop other < stop warm < stop cache",
				} {
					steps := strings.Split(o, " < ")
					for i := range len(steps) - 1 {
						before(steps[i], steps[i+1])
					}
				}
				if !elects {
					return
				}
				if r, writes := board.Record(); r.HolderIdentity != "" || len(writes) < 5 {
					t.Errorf("record %+v after %d writes", r, len(writes))
				}
			})
		})
	}
}

func TestStartTwiceAndAddAfterStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLifecycle(logr.Discard(), background, time.Minute, nil)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := l.run(ctx); err != nil {
			t.Fatal(err)
		}
		if err := l.run(t.Context()); err == nil {
			t.Error("ran twice")
		}
		if err := l.add(&testRunnable{name: "late", j: &eventLog{}}); !errors.Is(err, errManagerStopped) || !strings.Contains(err.Error(), "late") {
			t.Errorf("add: %v", err)
		}
	})
}

func TestAddWhileRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		board, j := &fake.Board{}, &eventLog{}
		board.Put(&leaderelection.Record{HolderIdentity: "z", LeaseDurationSeconds: 15, RenewTime: time.Now()})
		l := newLifecycle(logr.Discard(), background, time.Minute, electionOn(t, board.Lock("a"), false))
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- l.run(ctx) }()
		time.Sleep(time.Second)
		mustAdd(t, l, &testRunnable{"leader", j, 0}, replicaRunnable{&testRunnable{"other", j, 0}})
		synctest.Wait()
		if !j.has("start other") || j.has("start leader") {
			t.Errorf("before leadership:\n%s", j)
		}
		<-l.elected
		synctest.Wait()
		mustAdd(t, l, &testRunnable{"later", j, 0})
		synctest.Wait()
		if j.count("start leader") != 1 || j.count("start later") != 1 {
			t.Errorf("with leadership:\n%s", j)
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// TestStopBeforeLeadership checks that runnables which need leadership are not
// started when the manager stops before it is the leader
// (controller-runtime#2719).
func TestStopBeforeLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		board, j := &fake.Board{}, &eventLog{}
		board.Put(&leaderelection.Record{HolderIdentity: "z", LeaseDurationSeconds: 3600, RenewTime: time.Now()})
		l := newLifecycle(logr.Discard(), background, time.Minute, electionOn(t, board.Lock("a"), true))
		mustAdd(t, l, &testRunnable{"leader", j, 0})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := l.run(ctx); err != nil {
			t.Error(err)
		}
		if j.String() != "" {
			t.Errorf("ran:\n%s", j)
		}
		select {
		case <-l.elected:
			t.Error("elected")
		default:
		}
		if r, _ := board.Record(); r.HolderIdentity != "z" {
			t.Errorf("record: %+v", r)
		}
	})
}

// TestStopWhileCacheCannotSync checks that the stop is quick and not an error
// (controller-runtime#1786, controller-runtime#3440).
func TestStopWhileCacheCannotSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &eventLog{}
		l := newLifecycle(logr.Discard(), background, time.Minute, electionOn(t, (&fake.Board{}).Lock("a"), true))
		mustAdd(t, l, &cacheRunnable{testRunnable: &testRunnable{"cache", j, 0}, syncs: 1000 * time.Hour}, replicaRunnable{&testRunnable{"other", j, 0}})
		ctx, cancel := context.WithDeadline(t.Context(), time.Now().Add(time.Minute))
		defer cancel()
		began := time.Now()
		if err := l.run(ctx); err != nil {
			t.Error(err)
		}
		within(t, "stopped", time.Since(began), time.Minute, time.Minute+time.Second)
		if j.has("start other") {
			t.Error("a later stage started")
		}
		time.Sleep(2000 * time.Hour) // until the timer of the cache has fired
	})
}

func within(t *testing.T, what string, got, least, most time.Duration) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s after %s, want %s to %s", what, got, least, most)
	}
}

func TestGracePeriod(t *testing.T) {
	const forever = time.Hour
	for _, c := range []struct {
		name         string
		grace, stops time.Duration
		after        time.Duration
		err          string
	}{
		{"nothing takes time", 30 * time.Second, 0, 0, ""},
		{"in time", 30 * time.Second, 20 * time.Second, 20 * time.Second, ""},
		{"too slow", 30 * time.Second, forever, 30 * time.Second, "of 30s: context deadline exceeded; still running after the GracefulShutdownTimeout: slow (others)"},
		{"no grace", 0, forever, 0, ""},
		{"no limit", -1, forever, forever, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := &eventLog{}
				l := newLifecycle(logr.Discard(), background, c.grace, nil)
				mustAdd(t, l, replicaRunnable{&testRunnable{"slow", j, c.stops}}, &testRunnable{"quick", j, 0})
				ctx, cancel := context.WithCancel(t.Context())
				ended := make(chan error)
				go func() { ended <- l.run(ctx) }()
				<-l.elected
				synctest.Wait()
				cancel()
				began := time.Now()
				err := <-ended
				within(t, "stopped", time.Since(began), c.after, c.after+time.Second)
				switch {
				case c.err == "" && err != nil:
					t.Error(err)
				case c.err != "" && (err == nil || !strings.Contains(err.Error(), c.err) || !errors.Is(err, context.DeadlineExceeded)):
					t.Errorf("error %v, want %q", err, c.err)
				}
				// The slow runnable did not delay the other one, and ends later.
				time.Sleep(forever + time.Second)
				if !j.has("stop quick") || !j.has("stop slow") {
					t.Errorf("not all stopped:\n%s", j)
				}
			})
		})
	}
}

// TestOneShotRunnables checks runnables that return before the manager stops.
func TestOneShotRunnables(t *testing.T) {
	boom := errors.New("boom")
	synctest.Test(t, func(t *testing.T) {
		j := &eventLog{}
		logger, logged := logTo()
		l := newLifecycle(logger, background, time.Minute, electionOn(t, (&fake.Board{}).Lock("a"), true))
		mustAdd(t, l,
			RunnableFunc(func(context.Context) error { time.Sleep(50 * time.Millisecond); j.add("R1 done"); return nil }),
			&testRunnable{"R2", j, 300 * time.Millisecond},
		)
		ended := make(chan error, 1)
		go func() { ended <- l.run(t.Context()) }()
		time.Sleep(time.Minute)
		select {
		case err := <-ended:
			t.Fatalf("a runnable that is done ended the manager: %v", err)
		default:
		}
		began := time.Now()
		mustAdd(t, l, &oneShot{name: "R3", after: 200 * time.Millisecond, err: boom})
		time.Sleep(201 * time.Millisecond)
		if err := l.add(&testRunnable{"R5", j, 0}); !errors.Is(err, errManagerStopped) {
			t.Errorf("R5 added after R3 failed: %v", err)
		}
		err := <-ended
		within(t, "ended", time.Since(began), 500*time.Millisecond, time.Second)
		if !errors.Is(err, boom) || err.Error() != "runnable R3: boom" {
			t.Errorf("error: %v", err)
		}
		if !j.has("R1 done") || !j.has("stop R2") || j.has("start R5") {
			t.Errorf("journal:\n%s", j)
		}
		if text := strings.ToLower(logged() + err.Error()); strings.Contains(text, "lost") || strings.Contains(logged(), `"error"`) {
			t.Errorf("a wanted end was logged as trouble:\n%s", logged())
		}
	})
}

type oneShot struct {
	name  string
	after time.Duration
	err   error
}

func (o *oneShot) String() string { return o.name }
func (o *oneShot) Start(ctx context.Context) error {
	select {
	case <-time.After(o.after):
		return o.err
	case <-ctx.Done():
		return nil
	}
}

// TestRunnableGoexit checks that the manager does not wait for a runnable that
// called runtime.Goexit.
func TestRunnableGoexit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLifecycle(logr.Discard(), background, time.Minute, nil)
		mustAdd(t, l, RunnableFunc(func(context.Context) error {
			runtime.Goexit()
			return nil
		}))
		r := startLifecycle(t, l)
		time.Sleep(time.Second)
		r.cancel()
		stopped := time.Now()
		if err := <-r.ended; err != nil || time.Since(stopped) > time.Second {
			t.Errorf("stopped after %s with %v", time.Since(stopped), err)
		}
	})
}

// userCache is a cache that was created by the user and never syncs.
type userCache struct {
	*testRunnable
	cache.Cache
}

func (c userCache) Start(ctx context.Context) error { return c.testRunnable.Start(ctx) }
func (c userCache) WaitForCacheSync(ctx context.Context) bool {
	<-ctx.Done()
	return false
}

// TestUserCacheStartsWithoutLeadership checks that a cache is started on every
// replica.
func TestUserCacheStartsWithoutLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		board, j := &fake.Board{}, &eventLog{}
		leader := startLifecycle(t, newLifecycle(logr.Discard(), background, time.Minute, electionOn(t, board.Lock("leader"), true)))
		<-leader.elected
		l := newLifecycle(logr.Discard(), background, time.Minute, electionOn(t, board.Lock("follower"), true))
		mustAdd(t, l, userCache{testRunnable: &testRunnable{"cache", j, 0}}, replicaRunnable{&testRunnable{"other", j, 0}})
		follower := startLifecycle(t, l)
		time.Sleep(time.Second)
		if !j.has("start cache") || !j.has("start other") {
			t.Errorf("the follower has started:\n%s", j)
		}
		for _, r := range []*running{follower, leader} {
			r.cancel()
			if err := <-r.ended; err != nil {
				t.Error(err)
			}
		}
	})
}

func TestErrorsNameTheRunnable(t *testing.T) {
	boom := errors.New("boom")
	for _, c := range []struct {
		r    Runnable
		want string
	}{
		{&oneShot{name: "shot", err: boom}, "runnable shot: boom"},
		{RunnableFunc(func(context.Context) error { return boom }), "runnable github.com/wherry-dev/wherry/manager.TestErrorsNameTheRunnable.func1: boom"},
		{&Server{Name: "x"}, "runnable server x: manager.Server: the field Server is nil"},
		{&Server{}, "runnable server: manager.Server: the field Server is nil"},
		{&Server{Listener: newMemListener()}, "runnable server at memory: manager.Server: the field Server is nil"},
		{&Server{Server: &http.Server{Addr: "127.0.0.1"}},
			"runnable server at 127.0.0.1: listen tcp: address 127.0.0.1: missing port in address"},
		{failingWarmup{}, "runnable warm-up of manager.failingWarmup: cold"},
		{failing{boom}, "runnable manager.failing: boom"},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLifecycle(logr.Discard(), background, time.Minute, nil)
			mustAdd(t, l, c.r)
			if err := l.run(t.Context()); err == nil || err.Error() != c.want {
				t.Errorf("error %v, want %s", err, c.want)
			}
		})
	}
}

type failing struct{ err error }

func (f failing) Start(context.Context) error { return f.err }

type failingWarmup struct{ failing }

func (failingWarmup) Warmup(context.Context) error { return errors.New("cold") }

func TestCancelledIsNotAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logger, logged := logTo()
		l := newLifecycle(logger, background, time.Minute, nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		mustAdd(t, l,
			RunnableFunc(func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }),
			RunnableFunc(func(context.Context) error { <-ctx.Done(); return ctx.Err() }),
		)
		err := l.run(ctx)
		// The second runnable uses the manager's own context and returns its error, which is not a failure.
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		if strings.Contains(logged(), "context canceled") {
			t.Errorf("logged:\n%s", logged())
		}
	})
}

// TestNoLeaksAfterGracePeriod checks that runnables which return an error after
// the grace period leave no goroutine behind (controller-runtime#3247).
func TestNoLeaksAfterGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		board := &fake.Board{}
		for i := range 100 {
			j := &eventLog{}
			l := newLifecycle(logr.Discard(), background, time.Second, electionOn(t, board.Lock(fmt.Sprint("m", i)), true))
			mustAdd(t, l,
				&testRunnable{"leader", j, 0}, warmupTestRunnable{&testRunnable{"warm", j, 0}}, replicaRunnable{&testRunnable{"other", j, 0}}, httpRunnable{&testRunnable{"http", j, 0}},
				RunnableFunc(func(ctx context.Context) error {
					<-ctx.Done()
					time.Sleep(time.Duration(i%3) * time.Second) // some take longer than the grace period
					return errors.New("late")
				}),
			)
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				<-l.elected
				cancel()
			}()
			_ = l.run(ctx)
		}
		time.Sleep(time.Minute)
		synctest.Wait() // synctest fails if a goroutine is left
	})
}

func TestConcurrentAdd(t *testing.T) {
	for range 50 {
		synctest.Test(t, func(t *testing.T) {
			l := newLifecycle(logr.Discard(), background, time.Minute, nil)
			ctx, cancel := context.WithCancel(t.Context())
			var wg sync.WaitGroup
			for i := range 8 {
				wg.Go(func() {
					for range 20 {
						j := &eventLog{}
						r := replicaRunnable{&testRunnable{fmt.Sprint(i), j, 0}}
						if err := l.add(r); err != nil && !errors.Is(err, errManagerStopped) {
							t.Error(err)
						}
					}
				})
			}
			go func() { <-l.elected; cancel() }()
			if err := l.run(ctx); err != nil {
				t.Error(err)
			}
			wg.Wait()
		})
	}
}

func TestContextsOfRunnables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type key struct{}
		base := func() context.Context { return context.WithValue(context.Background(), key{}, "base") }
		l := newLifecycle(logr.Discard(), base, time.Minute, electionOn(t, (&fake.Board{}).Lock("a"), false))
		got := make(chan *leaderelection.Term, 2)
		look := func(ctx context.Context) error {
			if ctx.Value(key{}) != "base" {
				t.Error("not made from the base context")
			}
			if _, err := logr.FromContext(ctx); err != nil {
				t.Error(err)
			}
			got <- leaderelection.FromContext(ctx)
			return nil
		}
		mustAdd(t, l, RunnableFunc(look), otherFunc(look))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := l.run(ctx); err != nil {
			t.Error(err)
		}
		terms := []*leaderelection.Term{<-got, <-got}
		if slices.Contains(terms, nil) == false || terms[0] == terms[1] {
			t.Errorf("terms: %v, want one for the elected runnable only", terms)
		}
	})
}

type otherFunc func(context.Context) error

func (f otherFunc) Start(ctx context.Context) error { return f(ctx) }
func (otherFunc) NeedLeaderElection() bool          { return false }

func TestNothingIsAddedWhileStopping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, j := newTestServer(0), &eventLog{}
		o := w.options()
		logger, logged := logTo()
		o.Logger, o.WebhookServer = logger, webhookRunnable{testRunnable: &testRunnable{"webhook", j, 0}}
		m := w.newManager(t, o)
		must(t, m.Add(otherFunc(func(ctx context.Context) error {
			<-ctx.Done()
			contains(t, text(m.Add(&testRunnable{"late", j, 0})), "late: the manager is stopping")
			contains(t, text(m.AddHealthzCheck("late", nil)), `healthz check "late"`)
			contains(t, text(m.AddReadyzCheck("late", nil)), `readyz check "late"`)
			m.GetWebhookServer()
			return nil
		})))
		stop := start(t, m)
		<-m.Elected()
		must(t, stop())
		contains(t, logged(), "Cannot add the webhook server")
	})
}

// Add or the election can reach a group just after the stop has closed it.
func TestClosedGroupStartsNothing(t *testing.T) {
	l := newLifecycle(logr.Discard(), background, 0, nil)
	l.groups[stageWarmup].close()
	l.groups[stageOthers].close()
	r := &testRunnable{name: "late"}
	startErr := l.groups[stageOthers].start(t.Context(), t.Context())
	for i, err := range []error{startErr, l.add(warmupTestRunnable{r}), l.add(replicaRunnable{r})} {
		if !errors.Is(err, errManagerStopped) {
			t.Errorf("call %d: got %v", i, err)
		}
	}
}

func TestLaterErrorsAreOnlyLogged(t *testing.T) {
	for want, first := range map[string]error{"": nil, "runnable first: boom": errors.New("boom")} {
		synctest.Test(t, func(t *testing.T) {
			logger, logged := logTo()
			l := newLifecycle(logger, background, time.Minute, nil)
			mustAdd(t, l, &oneShot{"first", time.Second, first}, RunnableFunc(func(ctx context.Context) error {
				<-ctx.Done()
				return errors.New("could not flush")
			}))
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := l.run(ctx)
			if text(err) != want {
				t.Errorf("got %v, want %q", err, want)
			}
			contains(t, logged(), "could not flush")
		})
	}
}

func TestFailureIsReturnedWithTheLateRunnables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLifecycle(logr.Discard(), background, time.Minute, nil)
		mustAdd(t, l, &oneShot{"first", time.Second, errors.New("boom")}, &testRunnable{"slow", &eventLog{}, time.Hour})
		contains(t, text(l.run(t.Context())), "first: boom", "slow (leader)")
		time.Sleep(time.Hour)
	})
}

func TestEachClusterIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, j := newLifecycle(logr.Discard(), background, time.Minute, nil), &eventLog{}
		named := func(name string) Runnable {
			return &cacheRunnable{testRunnable: &testRunnable{name, j, 0}, syncs: time.Second}
		}
		mustAdd(t, l, named("first"), named("second"))
		r := startLifecycle(t, l)
		<-l.elected
		contains(t, j.String(), "synced first", "synced second")
		mustAdd(t, l, named("late"))
		time.Sleep(time.Minute)
		contains(t, j.String(), "start late", "synced late")
		r.cancel()
		must(t, <-r.ended)
	})
}

func TestStopDuringTheStartLogsNoFailure(t *testing.T) {
	for _, after := range []time.Duration{0, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			logger, logged := logTo()
			l, j := newLifecycle(logger, background, time.Minute, nil), &eventLog{}
			mustAdd(t, l, httpRunnable{&testRunnable{"http", j, 0}})
			mustAdd(t, l, &cacheRunnable{testRunnable: &testRunnable{"cache", j, 0}, syncs: time.Hour})
			ctx, cancel := context.WithTimeout(t.Context(), after)
			defer cancel()
			must(t, l.run(ctx))
			if logged() != "" || j.has("start http") != (after > 0) {
				t.Errorf("a stop after %s: logged %q, with the events %q", after, logged(), j)
			}
		})
	}
}

type electedCache struct {
	cache.Cache
	needed bool
}

func (c electedCache) NeedLeaderElection() bool { return c.needed }

func TestCacheThatAsksForLeadershipGetsIt(t *testing.T) {
	for needed, want := range map[bool]stage{false: stageCaches, true: stageElected} {
		if got := stageOf(electedCache{needed: needed}); got != want {
			t.Errorf("NeedLeaderElection %t: got the stage %s", needed, stageRules[got].name)
		}
	}
}
