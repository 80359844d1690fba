// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command release prepares the modules of this repository for publication.
//
//	release tag VERSION [PLATFORM...]   build and record the API server's binaries, and tag all modules
//	release proxy VERSION DIR           write all modules at VERSION into DIR, as a module proxy
//
// The variable RELEASE_URL says where the binaries will be served: see MAINTAINING.md.
//
// In the repository, modules use each other by path, so that a commit can change several of them. For a release, this is replaced:
// in a copy of the repository, each module requires the others at VERSION, without path replacements, and with their checksums.
// Both commands use this copy. The test in this folder uses the released modules like a new user.
//
// Nothing is pushed: tag prints the command for that.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
)

const usage = `usage: release tag VERSION [PLATFORM...]
       release proxy VERSION DIR
VERSION is the top version of CHANGELOG.md, in the form vX.Y.Z; run it inside the repository.`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "release: "+err.Error())
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	repo, err := top(ctx)
	if err != nil {
		return err
	}
	switch {
	case len(args) >= 2 && args[0] == "tag":
		return release{repo: repo, version: args[1], platforms: args[2:], url: os.Getenv("RELEASE_URL"), out: os.Stdout}.tag(ctx)
	case len(args) == 3 && args[0] == "proxy":
		return publish(ctx, repo, args[1], args[2])
	}
	return errors.New("unknown command\n" + usage)
}
