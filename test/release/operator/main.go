// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command operator writes a new operator, or moves an existing one from controller-runtime to Wherry. It hands its flags to
// the wherry command of this checkout.
//
//	operator new -module MODULE -group GROUP -kind KIND -dir DIR
//	operator migrate -dir DIR [-undo]
//
// Deprecated: use wherry new and wherry migrate.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		if _, told := errors.AsType[*exec.ExitError](err); !told {
			fmt.Fprintln(os.Stderr, err)
		}
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	checkout, err := checkoutFolder()
	if err != nil {
		return err
	}
	command := ""
	if len(args) > 0 {
		command, args = args[0], args[1:]
	}
	flags := flag.NewFlagSet(command, flag.ContinueOnError)
	dir := flags.String("dir", "", "the `folder` of the operator")
	switch command {
	case "new":
		module := flags.String("module", "", "the Go `module` path, such as github.com/you/backup")
		group := flags.String("group", "", "the API `group`, such as storage.example.com")
		kind := flags.String("kind", "", "the `kind` of the custom resource, such as Backup")
		if err := flags.Parse(args); err != nil {
			return err
		}
		return forward(ctx, checkout, "new", "--module", *module, "--group", *group, "--kind", *kind, "--", *dir)
	case "migrate":
		undo := flags.Bool("undo", false, "restore go.mod and go.sum")
		if err := flags.Parse(args); err != nil {
			return err
		}
		return forward(ctx, checkout, "migrate", fmt.Sprint("--undo=", *undo), "--", *dir)
	}
	return errors.New("usage: operator new | operator migrate; see make help")
}

// forward builds the wherry command of the checkout, and runs it.
func forward(ctx context.Context, checkout string, args ...string) error {
	bin := filepath.Join(checkout, "bin") + string(filepath.Separator)
	build := exec.CommandContext(ctx, "go", "-C", filepath.Join(checkout, "cmd", "wherry"), "build", "-buildvcs=false", "-o", bin, ".")
	build.Env, build.Stderr = append(os.Environ(), "GOWORK=off"), os.Stderr
	if err := build.Run(); err != nil {
		return err
	}
	// It gets Ctrl-C from the terminal too, and must not be killed while it cleans up.
	cmd := exec.Command(bin+"wherry", args...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}

// checkoutFolder returns the root of the checkout that this program was compiled from.
func checkoutFolder() (string, error) {
	_, file, _, _ := runtime.Caller(0)
	folder := filepath.Join(filepath.Dir(file), "..", "..", "..")
	if _, err := os.Stat(filepath.Join(folder, "cmd", "wherry", "go.mod")); err != nil {
		return "", fmt.Errorf("find the checkout of Wherry: %w; run make new or make migrate in it", err)
	}
	return filepath.EvalSymlinks(folder)
}
