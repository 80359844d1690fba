// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
)

// A groupWatch detects the first interrupt that is sent to this program's whole process group. A
// command that runs in the same group has then received the interrupt already, so handOn must not
// forward it a second time.
//
// A signal doesn't reveal whether it was sent to a process or to its group, so the watch runs an
// idle child process, which receives only the signals sent to the group.
type groupWatch struct {
	interrupted atomic.Bool
}

// start begins watching until stop is called. On a system without cat, nothing is detected.
func (w *groupWatch) start() (stop func()) {
	// cat exits when its input is closed, so it can't outlive this program.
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

// takeInterrupt reports whether the group has been interrupted. It returns true only once, because
// a later interrupt may be aimed at this program alone.
func (w *groupWatch) takeInterrupt() bool { return w.interrupted.Swap(false) }
