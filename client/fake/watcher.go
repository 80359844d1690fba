// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/watch"
)

// watchBuffer is the capacity of a watch's channel. If it is full, further events need a goroutine.
const watchBuffer = 100

// watcher delivers events to one reader without blocking writers. If the channel is full, events are queued,
// and a goroutine runs until the queue is empty. A watch whose reader keeps up needs no goroutine.
type watcher struct {
	result        chan watch.Event
	done          chan struct{}
	remove        func()
	stopAfterFunc func() bool

	mu       sync.Mutex
	queue    []watch.Event // guarded by mu
	draining bool          // guarded by mu
	stopped  bool          // guarded by mu
}

var _ watch.Interface = &watcher{}

// newWatcher returns a watcher that stops when ctx is done. It calls remove once when it stops.
func newWatcher(ctx context.Context, remove func(*watcher)) *watcher {
	w := &watcher{result: make(chan watch.Event, watchBuffer), done: make(chan struct{})}
	w.remove = func() { remove(w) }
	if ctx != nil {
		w.mu.Lock() // Stop may run at once
		defer w.mu.Unlock()
		w.stopAfterFunc = context.AfterFunc(ctx, w.Stop)
	}
	return w
}

// send queues an event. It does not block.
func (w *watcher) send(e watch.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped {
		return
	}
	if !w.draining {
		select {
		case w.result <- e:
			return
		default:
			w.draining = true
			go w.drain()
		}
	}
	w.queue = append(w.queue, e)
}

// drain sends the queued events until the queue is empty or the watch is stopped. If it is stopped, drain
// closes the channel.
func (w *watcher) drain() {
	for {
		w.mu.Lock()
		if w.stopped {
			w.mu.Unlock()
			close(w.result)
			return
		}
		if len(w.queue) == 0 {
			w.draining = false
			w.mu.Unlock()
			return
		}
		e := w.queue[0]
		w.queue = w.queue[1:]
		w.mu.Unlock()
		select {
		case w.result <- e:
		case <-w.done:
		}
	}
}

// Stop ends the watch and closes its channel. It may be called more than once.
func (w *watcher) Stop() {
	w.mu.Lock()
	if w.stopped {
		w.mu.Unlock()
		return
	}
	w.stopped = true
	w.queue = nil
	close(w.done)
	if !w.draining {
		close(w.result)
	}
	w.mu.Unlock()
	if w.stopAfterFunc != nil {
		w.stopAfterFunc()
	}
	w.remove()
}

// ResultChan returns the channel of events.
func (w *watcher) ResultChan() <-chan watch.Event { return w.result }
