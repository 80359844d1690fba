// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

// A program is one build and configuration of a command in the programs directory, along with its
// measurements.
type program struct {
	name      string // build tags may follow, as in "bundle,slim"
	lib       library
	args, env []string
	runs      samples
}

// runInTurns runs each program once per round, for up to three rounds.
func runInTurns(b *bench, c *cluster, programs ...*program) error {
	for range min(b.rounds, 3) {
		for _, p := range programs {
			if err := p.run(b, c); err != nil {
				return err
			}
		}
	}
	return nil
}

// run adds one measurement to p.runs.
func (p *program) run(b *bench, c *cluster) error {
	path, err := b.build(p.name, p.lib)
	if err != nil {
		return err
	}

	return c.runWithEnv(path, p.args, p.env, func(running process) error {
		figures, err := running.report()
		p.runs = append(p.runs, figures)
		return err
	})
}
