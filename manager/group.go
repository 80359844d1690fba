// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// errManagerStopped is returned by Add after the manager has failed or stopped.
var errManagerStopped = errors.New("the manager is stopping or has stopped")

// group runs the runnables of one stage and owns their goroutines. Runnables
// that are added later are started at once. A group can be stopped and started
// again until it is closed.
type group struct {
	stage    stage
	onError  func(error) // called with each runnable's error; must not block
	restarts bool        // the next election starts all members again

	mu          sync.Mutex
	members     []*member
	closed      bool
	ctx         context.Context // of the runnables; nil if not started
	cancel      context.CancelFunc
	next        int            // next key of running
	running     map[int]string // names of the running runnables
	allReturned chan struct{}  // closed when running becomes empty; nil if it is empty
}

// member is a runnable that the group still needs.
type member struct {
	Runnable
	spent func() bool // whether it can be forgotten; nil until its last Start has returned
}

func newGroup(s stage, fail func(error)) *group {
	return &group{stage: s, onError: fail, running: map[int]string{}}
}

// add adds r, and starts it if the group is started.
func (g *group) add(r Runnable) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return fmt.Errorf("runnable %s not added: %w", runnableName(r), errManagerStopped)
	}
	m := &member{Runnable: r}
	g.members = append(g.members, m)
	if g.ctx == nil {
		return nil
	}
	g.launch(m)
	if g.stage == stageCaches { // no stage waits for it, but a cache of the user's may count on the call
		g.launch(&member{Runnable: RunnableFunc(func(ctx context.Context) error {
			_ = waitForCache(ctx, r) // fails only when the manager stops
			return nil
		})})
	}
	return nil
}

// start starts all runnables with ctx and waits until they are ready or limit
// ends.
func (g *group) start(ctx, limit context.Context) error {
	g.mu.Lock()
	if g.closed || g.ctx != nil {
		g.mu.Unlock()
		return errManagerStopped
	}
	g.ctx, g.cancel = context.WithCancel(ctx)
	if !g.restarts {
		g.ctx = extension.WithLastStart(g.ctx)
	}
	members := slices.Clone(g.members)
	for _, m := range members {
		g.launch(m)
	}
	g.mu.Unlock()

	ready := stageRules[g.stage].ready
	if ready == nil {
		return nil
	}
	for _, m := range members {
		if err := ready(limit, m.Runnable); err != nil {
			return fmt.Errorf("runnable %s is not ready: %w", runnableName(m.Runnable), err)
		}
	}
	return nil
}

// launch starts m in a goroutine. g.mu must be held.
func (g *group) launch(m *member) {
	ctx, name, key := g.ctx, runnableName(m.Runnable), g.next
	g.next++
	if len(g.running) == 0 {
		g.allReturned = make(chan struct{})
	}
	g.running[key] = name
	go func() {
		// Deferred, because a runnable may call runtime.Goexit, for example through FailNow of a test.
		defer g.returned(key)
		if err := m.Start(ctx); err != nil && (!g.restarts || !stoodDown(ctx, err)) {
			g.onError(fmt.Errorf("runnable %s: %w", name, err))
		} else if !g.restarts && ctx.Err() == nil {
			g.forget(m)
		}
	}()
}

// stoodDown reports whether a leader's runnable has failed only because its term ended.
// The fence can tell it so before its context does.
func stoodDown(ctx context.Context, err error) bool {
	select {
	case <-leaderelection.FromContext(ctx).Over():
		return errors.Is(err, context.Canceled) || errors.Is(err, leaderelection.ErrTermOver)
	default:
		return false
	}
}

// forget removes a member that has returned. If its cache runs on, a new leader must let that catch
// up, so it stays until a later call finds the cache stopped. The same holds for a controller that
// may run on, which StallCheck must see.
func (g *group) forget(m *member) {
	ours, hasCache := cacheOf(m.Runnable)
	c, tells := embedded.Find[extension.StoppableCache](ours)
	controller, hasController := embedded.Find[extension.StoppableController](m.Runnable)
	g.mu.Lock()
	defer g.mu.Unlock()
	m.spent = func() bool {
		return (!hasCache || tells && c.CacheHasStopped()) && (!hasController || controller.ControllerHasStopped())
	}
	g.members = slices.DeleteFunc(g.members, func(m *member) bool { return m.spent != nil && m.spent() })
}

func (g *group) currentMembers() []*member {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.members)
}

// returned removes a runnable from running. Its error was reported before, so
// that it is known when the group is empty.
func (g *group) returned(key int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.running, key)
	if len(g.running) == 0 {
		close(g.allReturned)
		g.allReturned = nil
	}
}

// cancelAll cancels the context of all runnables. The group can be started
// again.
func (g *group) cancelAll() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx != nil {
		g.cancel()
		g.ctx = nil
	}
}

// close cancels all runnables and accepts no new ones.
func (g *group) close() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.cancelAll()
}

// wait blocks until all runnables have returned or limit ends. It returns the
// names of those that are still running.
func (g *group) wait(limit context.Context) []string {
	for {
		g.mu.Lock()
		empty := g.allReturned
		g.mu.Unlock()
		if empty == nil {
			return nil
		}
		select {
		case <-empty:
		case <-limit.Done():
			return g.stillRunning()
		}
	}
}

// stillRunning returns the names of the runnables that have not returned.
func (g *group) stillRunning() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Sorted(maps.Values(g.running))
}
