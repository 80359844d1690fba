// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package envtest

import (
	"errors"
	"os/exec"
	"syscall"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// interrupt asks a program to stop.
func (p *process) interrupt() error { return p.cmd.Process.Signal(syscall.SIGTERM) }

// stoppedBySignal reports whether a program was terminated by interrupt, like etcd.
func stoppedBySignal(err error) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return false
	}
	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == syscall.SIGTERM
}

// explain makes a Go program print its stack traces, and waits for its end.
func (p *process) explain() {
	if p.cmd.Process.Signal(syscall.SIGQUIT) != nil {
		return // it has ended
	}
	select {
	case <-p.exited:
	case <-time.After(deadline.Grace(explainLimit)):
	}
}
