// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// dayOfNoOps names the results of measureDay.
const dayOfNoOps = "new project: a day of no-op events"

// measureDay counts the requests of a whole day, including the writes that a new project repeats
// after hours. The counts hardly vary, so each side runs once.
func measureDay(b *bench) ([]result, error) {
	ours, ourErr := b.simulateDay(native, "slim")
	theirs, theirErr := b.simulateDay(upstream, "")
	if err := errors.Join(ourErr, theirErr); err != nil {
		return nil, err
	}
	return compare(dayOfNoOps, samples{ours}, samples{theirs}), nil
}

// simulateDay returns the figures of TestDay in programs/operator. The day is a test because only a
// test can use the virtual time of package synctest.
func (b *bench) simulateDay(lib library, tags string) (figures probe.Figures, err error) {
	flags, err := b.flagsFor("operator", lib)
	if err != nil {
		return nil, err
	}

	file := filepath.Join(b.dir, "day-"+string(lib)+".json")
	cmd := exec.Command("go", "test", "-vet=off", "-timeout=3m", "-tags="+tags, "-run=^TestDay$")
	cmd.Args = append(cmd.Args, flags...)
	cmd.Args = append(cmd.Args, "./programs/operator", "-figures="+file)
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("simulate a day on %s: %w: %s", lib, err, out)
	}

	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &figures)
	return figures, err
}
