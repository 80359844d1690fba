// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command wherry writes operators, moves them from controller-runtime to Wherry, and runs the embedded cluster.
//
//	go install github.com/wherry-dev/wherry/cmd/wherry@latest
//	wherry help
//
// A project gets the Wherry that the command was built from: its version, or its checkout.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := rootCommand().ExecuteContext(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "wherry",
		Short:         "Write, migrate and run Kubernetes operators",
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.AddCommand(projectCommands()...)
	return root
}
