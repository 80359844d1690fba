// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package compiler

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
)

// fewCores is the largest number of cores that a build can keep busy just by compiling packages in
// parallel. On a bigger machine, cores would sit idle while a large package compiles, so a
// multithreaded compiler pays off.
const fewCores = 4

// UseOneThreadEach makes a go build or go list command run one single-threaded compiler per core.
// This saves about a tenth of the CPU time and does not invalidate the build cache. It is a no-op
// on a large machine or if the user has set GOMAXPROCS.
//
// Do not use it for go test, because the tests would be limited to one thread too.
func UseOneThreadEach(cmd *exec.Cmd) {
	cores := runtime.GOMAXPROCS(0)
	if cores > fewCores || os.Getenv("GOMAXPROCS") != "" {
		return
	}

	const afterSubcommand = 2
	cmd.Args = slices.Insert(cmd.Args, afterSubcommand, fmt.Sprint("-p=", cores))
	cmd.Env = append(cmd.Environ(), "GOMAXPROCS=1")
}
