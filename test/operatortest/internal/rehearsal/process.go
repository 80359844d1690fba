// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"fmt"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// A process is a child process that is expected to run until stop is called.
type process struct {
	name     string // for error messages, such as "the operator"
	cmd      *exec.Cmd
	stopping atomic.Bool   // set by stop, so that the exit does not count as a failure
	done     chan struct{} // closed when the process has exited
	err      error         // the result of cmd.Wait; set before done is closed
}

// launch starts cmd. If the process exits before stop is called, launch calls fail from another
// goroutine.
func launch(name string, cmd *exec.Cmd, fail func(error)) (*process, error) {
	ownGroup(cmd)
	cmd.WaitDelay = 10 * time.Second // its children may keep its output open
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}

	p := &process{name: name, cmd: cmd, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.err = cmd.Wait()
		if !p.stopping.Load() {
			fail(fmt.Errorf("%s exited unexpectedly (%v): see its log", name, cmd.ProcessState))
		}
	}()
	return p, nil
}

// stop sends SIGTERM, and waits until the process has exited and all of its output is written. It
// does nothing if p is nil.
func (p *process) stop() error {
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

// A lineWriter is an io.Writer that calls onLine for each complete line, without the newline.
type lineWriter struct {
	onLine  func([]byte)
	pending []byte // the start of a line whose newline has not arrived yet
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.pending = append(w.pending, p...)
	for {
		text, rest, complete := bytes.Cut(w.pending, []byte("\n"))
		if !complete {
			return len(p), nil
		}
		w.pending = rest
		w.onLine(text)
	}
}
