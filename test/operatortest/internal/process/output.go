// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// OutputDelay limits how long to wait for a command's output after it exits, because the children
// of a killed make keep the pipe open.
const OutputDelay = 2 * time.Second

// Output runs a command in dir and returns its standard output. If the command fails, the error
// includes its standard error.
func Output(ctx context.Context, dir, name string, args ...string) ([]byte, error) {
	stdout, _, err := Outputs(ctx, dir, name, args...)
	return stdout, err
}

// Outputs is like Output, but also returns the standard error of a successful command.
func Outputs(ctx context.Context, dir, name string, args ...string) ([]byte, string, error) {
	return outputs(ctx, dir, nil, name, args)
}

// OutputOffline is like Output, but the go command gets its modules only from the module cache.
func OutputOffline(ctx context.Context, dir, name string, args ...string) ([]byte, error) {
	env := []string{
		"GOPROXY=off",
		"GONOPROXY=none", // a matching module would be fetched directly, even with the proxy off
		"GOSUMDB=off",    // the modules in the cache were verified when they were downloaded
	}
	stdout, _, err := outputs(ctx, dir, env, name, args)
	return stdout, err
}

func outputs(ctx context.Context, dir string, env []string, name string, args []string) ([]byte, string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.Stderr = &stderr
	cmd.Env = append(cmd.Environ(), "MAKEFLAGS=") // do not inherit the flags of an outer make
	cmd.Env = append(cmd.Env, env...)
	cmd.WaitDelay = OutputDelay

	text, err := cmd.Output()
	if err != nil {
		return nil, "", fmt.Errorf("%s in %s: %w\n%s", strings.Join(cmd.Args, " "), dir, err, &stderr)
	}
	return text, stderr.String(), nil
}
