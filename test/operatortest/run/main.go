// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command run runs the project in the current folder as package operatortest does, until it is interrupted. Its arguments are added
// to those of the operator. The data of the cluster stays in .wherry, or in the directory that WHERRY_DATA_DIR names. The operator
// runs without leader election, so that a debugger can pause it. The argument --leader-elect turns that on again.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/rehearsal"
	"github.com/wherry-dev/wherry/test/operatortest/internal/shell"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	data, err := dataDir(os.Stderr)
	if err != nil {
		return err
	}
	fmt.Println("Building the operator and starting its cluster.")
	running, err := rehearsal.Start(ctx, rehearsal.Options{
		Dir: ".", DataDir: data, Args: os.Args[1:], Log: os.Stderr, WithoutLeaderElection: true, StartedBy: "make run",
	})
	if err != nil {
		return err
	}
	fmt.Printf("Try in another terminal: export KUBECONFIG=%s; kubectl apply -k config/samples\n",
		shell.Quote(filepath.Join(data, "kubeconfig")))
	showMissing(ctx, running)
	return running.Stop()
}

// showMissing prints what the operator lacks whenever that has grown and then stayed the same for a moment, until the run ends.
func showMissing(ctx context.Context, running *rehearsal.Rehearsal) {
	var shown, last, warned missing.List
	for {
		select {
		case <-ctx.Done():
			return
		case <-running.Failed():
			return
		case <-time.After(time.Second):
		}
		_ = running.WithOperator(func() error { return nil }) // after a restart there will be more
		list := running.Missing()
		if list.Without(last).IsEmpty() && !list.Without(shown).IsEmpty() {
			fmt.Fprintf(os.Stderr, "\nSomething is missing. The operator goes on here, but would fail in a real cluster.\n\n%s\n\n", list)
			shown = list
		}
		last = list
		running.CheckOwners(ctx)
		if fresh := running.OwnerWarning().Without(warned.With(list)); !fresh.IsEmpty() {
			fmt.Fprintf(os.Stderr, "\n%s\n%s\n\n", rehearsal.OwnerHeading, fresh)
			warned = warned.With(fresh)
		}
	}
}
