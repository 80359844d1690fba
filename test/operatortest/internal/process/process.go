// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"errors"
	"fmt"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// A Process is a child process that is expected to run until Stop is called.
type Process struct {
	name     string // for error messages, such as "the operator"
	cmd      *exec.Cmd
	stopping atomic.Bool   // set by Stop, so that the exit does not count as a failure
	done     chan struct{} // closed when the process has exited
	err      error         // the result of cmd.Wait; set before done is closed
}

// Start starts cmd. If the process exits before Stop is called, Start calls fail from another
// goroutine.
func Start(name string, cmd *exec.Cmd, fail func(error)) (*Process, error) {
	ownGroup(cmd)
	cmd.WaitDelay = 10 * time.Second // its children may keep its output open
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}

	p := &Process{name: name, cmd: cmd, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.err = cmd.Wait()
		if !p.stopping.Load() {
			fail(fmt.Errorf("%s exited unexpectedly (%v): see its log", name, cmd.ProcessState))
		}
	}()
	return p, nil
}

// Stop sends SIGTERM, and waits until the process has exited and all of its output is written. It
// kills a process that takes longer than timeout. It does nothing if p is nil.
func (p *Process) Stop(timeout time.Duration) error {
	if p == nil {
		return nil
	}

	p.stopping.Store(true)
	kill := func() { _ = p.cmd.Process.Kill() } // fails if the process has already exited
	if p.cmd.Process.Signal(syscall.SIGTERM) != nil {
		// Either the process has already exited, or this is Windows, which cannot send SIGTERM.
		kill()
		<-p.done
		return nil
	}

	// Kill the process if it does not exit in time. The timer starts now; only Stop is deferred.
	defer time.AfterFunc(deadline.Grace(timeout), kill).Stop()
	<-p.done
	if p.err != nil {
		return fmt.Errorf("%s did not stop cleanly after SIGTERM: %w", p.name, p.err)
	}
	return nil
}

// EndedBySIGTERM reports whether an error from Stop merely means that the process did not handle
// SIGTERM, or exited with the status that shells use for that signal.
func EndedBySIGTERM(err error) bool {
	const shellStatus = 128 + int(syscall.SIGTERM)

	exitErr, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return false
	}
	status, _ := exitErr.Sys().(syscall.WaitStatus)
	return status.Signal() == syscall.SIGTERM || exitErr.ExitCode() == shellStatus
}
