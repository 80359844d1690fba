// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// untilSignal returns a context that ends at Ctrl-C, at SIGTERM, or when the terminal is closed. A command then puts back the files that
// it has edited. A second Ctrl-C or SIGTERM ends the program at once.
func untilSignal() context.Context {
	// Two signals must never end the program halfway. SIGHUP often comes twice, from the shell and from the kernel. SIGPIPE comes with the
	// next line of output if a program such as tee has ended first. signal.Ignore would be inherited by make and by the API server.
	ending, survived := []os.Signal{os.Interrupt, syscall.SIGTERM}, []os.Signal{syscall.SIGPIPE}
	if !signal.Ignored(syscall.SIGHUP) { // under nohup, the command is to go on
		ending = append(ending, syscall.SIGHUP)
		survived = append(survived, syscall.SIGHUP)
	}
	signal.Notify(make(chan os.Signal, 1), survived...)
	ctx, stop := signal.NotifyContext(context.Background(), ending...)
	context.AfterFunc(ctx, stop)
	return ctx
}
