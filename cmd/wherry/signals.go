// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// untilSignal returns a context that is canceled on Ctrl-C, on SIGTERM, or when the terminal is
// closed (SIGHUP). The running command then restores the files that it has edited. A second Ctrl-C
// or SIGTERM ends the program at once.
func untilSignal() context.Context {
	// SIGHUP and SIGPIPE must never kill the program halfway through. SIGHUP often arrives twice,
	// from the shell and from the kernel. SIGPIPE arrives with the next line of output if a reader
	// such as tee has exited first.
	cancelSignals, nonFatalSignals := []os.Signal{os.Interrupt, syscall.SIGTERM}, []os.Signal{syscall.SIGPIPE}
	if !signal.Ignored(syscall.SIGHUP) { // under nohup, the command should keep running
		cancelSignals = append(cancelSignals, syscall.SIGHUP)
		nonFatalSignals = append(nonFatalSignals, syscall.SIGHUP)
	}

	// Discard these signals through a channel that nobody reads. Don't use signal.Ignore, because make
	// and the API server would inherit the setting.
	signal.Notify(make(chan os.Signal, 1), nonFatalSignals...)

	ctx, stop := signal.NotifyContext(context.Background(), cancelSignals...)
	context.AfterFunc(ctx, stop) // restores the default handling for the second signal
	return ctx
}
