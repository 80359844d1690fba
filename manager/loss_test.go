// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
	"github.com/wherry-dev/wherry/manager/leaderelection/fake"
)

func TestLostLeaseCancelsTheLeaderAtOnce(t *testing.T) {
	for _, c := range []struct{ stopping, standDown bool }{{false, false}, {true, false}, {false, true}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				lock, j := (&fake.Board{}).Lock("a"), &eventLog{}
				e := electionOn(t, lock, true)
				e.standDown = c.standDown
				l := newLifecycle(logr.Discard(), background, time.Minute, e)
				mustAdd(t, l, &testRunnable{"leader", j, 0}, replicaRunnable{&testRunnable{"slow", j, 25 * time.Second}})
				r := startLifecycle(t, l)
				time.Sleep(time.Second)

				if c.stopping {
					r.cancel()
				}
				lock.Fail(errors.New("partition"))
				<-e.term.Load().Over()
				synctest.Wait()

				contains(t, j.String(), "stop leader")
				r.cancel()
				time.Sleep(time.Minute)
			})
		})
	}
}

func TestWhichErrorsAStandDownOutlasts(t *testing.T) {
	boom := errors.New("boom")
	for name, c := range map[string]struct {
		run    RunnableFunc
		starts int32
		want   error
	}{
		"a job that has finished": {func(context.Context) error { return nil }, 2, nil},
		"the context's error":     {func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, 2, nil},
		"its wrapped cause":       {func(ctx context.Context) error { <-ctx.Done(); return fmt.Errorf("poll: %w", context.Cause(ctx)) }, 2, nil},
		"a rejected write": {func(ctx context.Context) error {
			time.Sleep(11 * time.Second) // now a write waits for a renewal
			_, done, err := leaderelection.FromContext(ctx).Begin(ctx)
			if err == nil {
				done()
			}
			return err
		}, 2, nil},
		"another error":           {func(ctx context.Context) error { <-ctx.Done(); return boom }, 1, boom},
		"cancelled while leading": {func(context.Context) error { return context.Canceled }, 1, context.Canceled},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestServer(0)
				o := w.electionOptions()
				o.LeaderElectionStandDown = true
				var starts atomic.Int32
				stop := start(t, w.newManager(t, o, RunnableFunc(func(ctx context.Context) error {
					starts.Add(1)
					return c.run(ctx)
				})))
				time.Sleep(time.Second)

				w.partitioned.Store(true)
				time.Sleep(time.Minute)
				w.partitioned.Store(false)
				time.Sleep(time.Minute)

				expect.ErrorIs(t, "Start", stop(), c.want)
				expect.Equal(t, "starts", starts.Load(), c.starts)
			})
		})
	}
}

func TestOnlyWhatOutlastsTheGracePeriodIsNamed(t *testing.T) {
	for _, slow := range []string{"a (others)", "b (leader)", "the leader election", "c (caches)", "d (HTTP servers)"} {
		t.Run(slow, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				takes := func(name string) time.Duration {
					if strings.HasPrefix(slow, name) {
						return 4 * time.Second
					}
					return time.Millisecond
				}
				named := func(name string) *testRunnable { return &testRunnable{name, &eventLog{}, takes(name)} }
				lock := slowLock{(&fake.Board{}).Lock("a"), takes("the leader election")}
				l := newLifecycle(logr.Discard(), background, time.Second, electionOn(t, lock, true))
				mustAdd(t, l, replicaRunnable{named("a")}, named("b"), &cacheRunnable{testRunnable: named("c")}, httpRunnable{named("d")})
				r := startLifecycle(t, l)
				time.Sleep(time.Second)

				r.cancel()

				_, blamed, _ := strings.Cut(text(<-r.ended), "GracefulShutdownTimeout: ")
				expect.Equal(t, "named", blamed, slow)
				time.Sleep(time.Minute)
			})
		})
	}
}
