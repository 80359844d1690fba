// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command ship packages and deploys a project for the targets of its Makefile. The project names it
// in a tool directive of go.mod, so that fixes arrive with Wherry's modules, and a vendor directory
// has it. It runs in the project's directory:
//
//	ship install DIR KUBECTL...
//	ship deploy [--config-origin=ORIGIN] FILE PROJECT KUBECTL...
//	ship undeploy FILE PROJECT KUBECTL...
//	ship uninstall DIR FILE PROJECT KUBECTL...
//	ship chart
//	ship check-installer [FILE]
//	ship check-dockerfile
//
// DIR contains the CRDs, and FILE the rendered manifests. KUBECTL is the command that reaches the
// cluster, with its flags. ORIGIN is make's $(origin CONFIG), which shows whether the caller has
// chosen the manifests. Only then may they give all namespaces to an operator that had some.
// Package deploy describes what the first four commands change, and what they refuse.
//
// chart replaces dist/chart with a Helm chart of dist/install.yaml. It first checks that Helm
// renders exactly the installer's objects from the new chart, so even text that looks like a Helm
// template must come out unchanged. If a field differs, the error names it. On any failure, the old
// chart is kept. Without helm in PATH, the go command compiles it, which takes minutes once.
//
// check-installer warns about objects in FILE, by default dist/install.yaml, that are too large for
// a client-side kubectl apply. Like deploy, it fails if an image has white space, or if the webhooks
// would get no CA because an overlay sets namePrefix or nameSuffix.
//
// check-dockerfile fails if the Dockerfile has edits that the image of make image would lack.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/wherry-dev/wherry/cmd/ship/internal/chart"
	"github.com/wherry-dev/wherry/cmd/ship/internal/deploy"
	"github.com/wherry-dev/wherry/cmd/ship/internal/dockerfile"
)

var errUsage = errors.New(`usage:
  ship install DIR KUBECTL...
  ship deploy [--config-origin=ORIGIN] FILE PROJECT KUBECTL...
  ship undeploy FILE PROJECT KUBECTL...
  ship uninstall DIR FILE PROJECT KUBECTL...
  ship chart | check-installer [FILE] | check-dockerfile`)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, os.Args[1:])
	stop()

	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errUsage
	}

	switch command, args := args[0], args[1:]; {
	case command == "install" && len(args) >= 2:
		return deploy.Install(ctx, args[0], args[1:], render)
	case command == "deploy":
		return runDeploy(ctx, args)
	case command == "undeploy" && len(args) >= 3:
		return deploy.Undeploy(ctx, optionsOf(args))
	case command == "uninstall" && len(args) >= 4:
		return deploy.Uninstall(ctx, args[0], optionsOf(args[1:]))
	case command == "chart" && len(args) == 0:
		return chart.Make(ctx, os.Stdout, ".")
	case command == "check-installer" && len(args) == 0:
		return chart.CheckInstaller(os.Stderr, ".", chart.InstallerFile)
	case command == "check-installer" && len(args) == 1:
		return chart.CheckInstaller(os.Stderr, ".", args[0])
	case command == "check-dockerfile" && len(args) == 0:
		return dockerfile.Check(os.Stderr, ".", os.Getenv("BASE_IMAGE"))
	}
	return errUsage
}

func runDeploy(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("deploy", flag.ContinueOnError)
	origin := flags.String("config-origin", "", "make's $(origin CONFIG)")
	if err := flags.Parse(args); err != nil || flags.NArg() < 3 {
		return errUsage
	}

	options := optionsOf(flags.Args())
	if err := chart.CheckDeployable(".", options.File); err != nil {
		return fmt.Errorf("%w\nNothing was changed", err)
	}

	// With make -e, the origin is "environment override".
	isChosen := *origin == "command line" || strings.HasPrefix(*origin, "environment")
	return deploy.Deploy(ctx, options, isChosen)
}

// optionsOf reads the arguments FILE PROJECT KUBECTL...
func optionsOf(args []string) deploy.Options {
	return deploy.Options{File: args[0], Project: args[1], Kubectl: args[2:]}
}

// renderTimeout allows for compiling kustomize.
const renderTimeout = 30 * time.Minute

// render runs make render, which gets the caller's variables through MAKEFLAGS.
func render(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, renderTimeout)
	defer cancel()

	cmd := exec.CommandContext(ctx, "make", "--silent", "--no-print-directory", "render")
	cmd.Stderr = os.Stderr
	cmd.WaitDelay = 2 * time.Second
	return cmd.Output()
}
