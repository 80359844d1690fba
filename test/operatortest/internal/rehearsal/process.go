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

// process is a program that should run until it is stopped.
type process struct {
	name     string
	cmd      *exec.Cmd
	stopping atomic.Bool
	ended    chan struct{}
	err      error // set before ended is closed
}

// launch starts cmd, and calls fail if it ends by itself.
func launch(name string, cmd *exec.Cmd, fail func(error)) (*process, error) {
	ownGroup(cmd)
	cmd.WaitDelay = 10 * time.Second // its children may keep its output open
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	p := &process{name: name, cmd: cmd, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		if p.err = cmd.Wait(); !p.stopping.Load() {
			fail(fmt.Errorf("%s ended with %v: see its log", name, cmd.ProcessState))
		}
	}()
	return p, nil
}

// stop returns when the process has ended and its output is written. p may be nil.
func (p *process) stop() error {
	if p == nil {
		return nil
	}
	p.stopping.Store(true)
	kill := func() { _ = p.cmd.Process.Kill() }       // fails if it has ended
	if p.cmd.Process.Signal(syscall.SIGTERM) != nil { // it has ended, or this is Windows
		kill()
		<-p.ended
		return nil
	}
	defer time.AfterFunc(deadline.Grace(timeout), kill).Stop()
	if <-p.ended; p.err != nil {
		return fmt.Errorf("%s did not stop cleanly after SIGTERM: %w", p.name, p.err)
	}
	return nil
}

// lineWriter calls a function for each whole line of a program's output.
type lineWriter struct {
	line   func([]byte)
	unread []byte
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.unread = append(w.unread, p...)
	for {
		text, rest, complete := bytes.Cut(w.unread, []byte("\n"))
		if !complete {
			return len(p), nil
		}
		w.unread = rest
		w.line(text)
	}
}
