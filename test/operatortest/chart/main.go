// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command chart generates a Helm chart from dist/install.yaml, the installer of the project in the
// current directory, and replaces dist/chart with it.
//
// Before it replaces anything, it checks that Helm renders exactly the installer's objects from the
// new chart, so even text that looks like a Helm template must come out unchanged. If a field
// differs, the error names it. On any failure, the old chart is kept.
//
// The check uses the helm binary in PATH. If there is none, the go command compiles Helm, which
// takes minutes the first time.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/wherry-dev/wherry/test/operatortest/internal/chart"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run() error {
	if len(os.Args) > 1 {
		return errors.New("this command takes no arguments: run it in a project, after make build-installer")
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	return chart.Make(ctx, os.Stdout, ".")
}
