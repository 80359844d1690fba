// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command build downloads or compiles the API server program before the tests, and prints its path. Use it in CI, so that this does not
// count towards the time limit of a test.
//
//	build [-o FILE]
//
// The program is written to the user's cache folder, where test/envtest finds it. With -o, it is written to FILE; set WHERRY_APISERVER to
// this path.
//
//	build -prebuilt DIR PLATFORM...
//
// compiles the program for others to download, for platforms such as linux/amd64. It prints the folder in DIR with the programs and their
// checksums. To download them, set WHERRY_PREBUILT to DIR or to its URL.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"

	"github.com/wherry-dev/wherry/test/envtest/program"
	"github.com/wherry-dev/wherry/test/internal/progress"
)

func main() {
	target := flag.String("o", "", "`FILE` to write the binary to, instead of the user's cache directory")
	prebuilt := flag.String("prebuilt", "", "build for the platforms named as arguments, into a subdirectory of `DIR`")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	path, err := build(ctx, *target, *prebuilt, flag.Args())
	if err != nil {
		fmt.Fprintln(os.Stderr, "build: "+err.Error())
		os.Exit(1)
	}
	fmt.Println(path)
}

func build(ctx context.Context, target, prebuilt string, platforms []string) (string, error) {
	out := progress.New(os.Stderr)
	defer out.Clear()
	switch {
	case prebuilt != "" && target != "":
		return "", errors.New("-o and -prebuilt exclude each other")
	case prebuilt != "":
		return program.BuildFor(ctx, prebuilt, platforms, out)
	case len(platforms) > 0:
		return "", fmt.Errorf("%s is an argument for -prebuilt only", platforms[0])
	case target == "":
		return program.Find(ctx, out)
	}
	target, err := filepath.Abs(target)
	if err != nil {
		return "", err
	}
	return target, program.Build(ctx, target, out)
}
