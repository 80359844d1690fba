// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
)

// A groupWatch notices the first interrupt of this program's whole process group.
//
// A signal does not say whether it was sent to a process or to its group. So the watch runs an idle
// child process, which only a signal to the group reaches.
type groupWatch struct {
	interrupted atomic.Bool
}

// start watches until stop is called. On a system without cat, the watch notices nothing.
func (w *groupWatch) start() (stop func()) {
	// cat waits for the end of its input, so it does not outlive this program.
	idle := exec.Command("cat")
	if _, err := idle.StdinPipe(); err != nil {
		return func() {}
	}
	if err := idle.Start(); err != nil {
		return func() {}
	}

	var waiter sync.WaitGroup
	waiter.Go(func() {
		w.interrupted.Store(status(idle.Wait()) == exitSignal+int(syscall.SIGINT))
	})
	return func() {
		_ = idle.Process.Kill() // it may have exited
		waiter.Wait()
	}
}

// takeInterrupt reports whether the group has been interrupted. It does so only once, because a
// later interrupt may be for this program alone.
func (w *groupWatch) takeInterrupt() bool { return w.interrupted.Swap(false) }
