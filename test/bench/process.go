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

// process is a running program.
type process struct {
	began   time.Time
	input   io.Writer
	reports *json.Decoder
}

func (p process) report() (figures probe.Figures, err error) {
	if err := p.reports.Decode(&figures); err != nil {
		return nil, fmt.Errorf("no report: %w", err)
	}
	return figures, nil
}

// logTail is how many bytes of a program's log an error shows.
const logTail = 2000

// run runs a program in the cluster while use talks to it.
func (c *cluster) run(path string, args []string, use func(process) error) error {
	ctx, cancel := c.limit()
	defer cancel()
	var log strings.Builder
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "KUBECONFIG="+c.kubeconfig), &log
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	p := process{time.Now(), input, json.NewDecoder(output)}
	if err := cmd.Start(); err != nil {
		return err
	}
	err = use(p)
	_ = input.Close() // ends the program; Wait reports how
	if err := errors.Join(err, cmd.Wait(), ctx.Err()); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, log.String()[max(0, log.Len()-logTail):])
	}
	return nil
}
