// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package program

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// forwarded are the signals that this program handles or forwards to COMMAND.
var forwarded = []os.Signal{
	os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH,
}

// fromTerminal reports whether COMMAND has already received a signal: terminals send these signals to all foreground processes. If
// it were forwarded, COMMAND would receive two interrupts, and the second often kills a program.
func fromTerminal(sig os.Signal) bool {
	if sig != os.Interrupt && sig != syscall.SIGQUIT && sig != syscall.SIGWINCH {
		return false
	}
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	defer tty.Close()
	foreground, err := unix.IoctlGetInt(int(tty.Fd()), unix.TIOCGPGRP)
	return err == nil && foreground == unix.Getpgrp()
}

// isInOurGroup reports whether a signal to this program's process group also reaches process.
func isInOurGroup(process *os.Process) bool {
	group, err := unix.Getpgid(process.Pid)
	return err == nil && group == unix.Getpgrp()
}
