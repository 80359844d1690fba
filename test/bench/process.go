// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// process is a running program under measurement. It takes commands on its standard input, and
// writes its figures to its standard output as JSON.
type process struct {
	began   time.Time
	input   io.Writer
	reports *json.Decoder
}

// report waits for the program's next figures.
func (p process) report() (figures probe.Figures, err error) {
	if err := p.reports.Decode(&figures); err != nil {
		return nil, fmt.Errorf("no report: %w", err)
	}
	return figures, nil
}

// logTail is how many bytes from the end of a program's log are included in an error.
const logTail = 2000

// run starts a program with the cluster's kubeconfig, calls use, and waits for the program to
// exit.
func (c *cluster) run(path string, args []string, use func(process) error) error {
	return c.runWithEnv(path, args, nil, use)
}

// runWithEnv is like run, but adds env to the program's environment.
func (c *cluster) runWithEnv(path string, args, env []string, use func(process) error) error {
	ctx, cancel := c.stepContext()
	defer cancel()

	var log strings.Builder
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+c.kubeconfig)
	cmd.Env = append(cmd.Env, env...)
	cmd.Stderr = &log
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}

	p := process{began: time.Now(), input: input, reports: json.NewDecoder(output)}
	if err := cmd.Start(); err != nil {
		return err
	}
	err = use(p)

	_ = input.Close() // ends the program; Wait reports how
	if err := errors.Join(err, cmd.Wait(), ctx.Err()); err != nil {
		tail := log.String()[max(0, log.Len()-logTail):]
		return fmt.Errorf("%s: %w\n%s", cmd, err, tail)
	}
	return nil
}

// measureProgram builds and runs a program that reports once, and returns its figures.
func (b *bench) measureProgram(c *cluster, name string, lib library, args ...string) (probe.Figures, error) {
	path, err := b.build(name, lib)
	if err != nil {
		return nil, err
	}

	var figures probe.Figures
	err = c.run(path, args, func(p process) (err error) {
		figures, err = p.report()
		return err
	})
	return figures, err
}
