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

// fewCores is the largest number of cores that a build keeps busy with whole packages. With more,
// the threads of one compiler shorten the wait for a large package.
const fewCores = 4

// UseOneThreadEach makes a call of go build or go list run one single-threaded compiler on each
// core, which needs about a tenth less CPU time and does not invalidate the build cache. It does
// nothing on a large machine, or if the user has set GOMAXPROCS.
//
// Do not use it for go test, whose tests would get one thread too.
func UseOneThreadEach(cmd *exec.Cmd) {
	cores := runtime.GOMAXPROCS(0)
	if cores > fewCores || os.Getenv("GOMAXPROCS") != "" {
		return
	}

	const afterSubcommand = 2
	cmd.Args = slices.Insert(cmd.Args, afterSubcommand, fmt.Sprint("-p=", cores))
	cmd.Env = append(cmd.Environ(), "GOMAXPROCS=1")
}
