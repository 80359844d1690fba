// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// style is a way in which the operator writes.
type style struct {
	name string
	// wasteful styles send writes that change nothing. They also run with SkipUnchangedWrites.
	wasteful bool
}

// wastefulShare divides the resources for wasteful styles, which would keep the server busy for minutes.
const wastefulShare = 3

var (
	comparesFirst  = style{"compares first", false}
	createOrUpdate = style{"CreateOrUpdate", true}
	apply          = style{"Apply", true}
)

// operator is one build and configuration of the operator, and what it has cost in each phase.
type operator struct {
	lib                    library
	skipping               bool
	cachesSecrets          bool   // overrides the default of a new project
	tags                   string // for the build, each after a comma
	cluster                *cluster
	path                   string
	args                   []string
	profiles               string // how the paths of its profiles begin, if any are wanted
	create, restart, churn samples
}

func (o *operator) compare(name string, other *operator) []result {
	results := compare(name+": create", o.create, other.create)
	results = append(results, compare(name+": restart", o.restart, other.restart)...)
	return append(results, compare(name+": churn", o.churn, other.churn)...)
}

func (s style) measure(b *bench) ([]result, error) {
	theirs, ours, skipping := &operator{lib: upstream}, &operator{lib: compat}, &operator{lib: compat, skipping: true}
	if !s.wasteful {
		if err := s.run(b, b.resources, min(b.rounds, leastPairs), theirs, ours); err != nil {
			return nil, err
		}
		packing := &operator{lib: compat}
		if err := s.restartOnly(b, b.resources, min(b.rounds, 3), []string{"-cache", `{"DefaultPacked": true}`}, packing); err != nil {
			return nil, err
		}
		packed := compare("hand-written with DefaultPacked: restart", packing.restart, theirs.restart)
		return append(ours.compare("hand-written", theirs), packed...), nil
	}
	if err := s.run(b, b.resources/wastefulShare, 1, ours, theirs, skipping); err != nil {
		return nil, err
	}
	return append(ours.compare(s.name, theirs), skipping.compare(s.name+" with SkipUnchangedWrites", theirs)...), nil
}

// run measures all phases of the operators in one cluster. The objects of the last one stay for the restarts.
func (s style) run(b *bench, apps, rounds int, operators ...*operator) error {
	for _, o := range operators {
		if err := s.prepare(b, apps, o); err != nil {
			return err
		}
		if err := o.createObjects(); err != nil {
			return err
		}
	}
	if err := b.running.reportRollouts(); err != nil {
		return err
	}
	return restartInTurns(rounds, operators...)
}

// restartOnly measures restarts with more arguments, in a cluster whose objects exist already.
func (s style) restartOnly(b *bench, apps, rounds int, args []string, operators ...*operator) error {
	for _, o := range operators {
		if err := s.prepare(b, apps, o); err != nil {
			return err
		}
		o.args = append(o.args, args...)
	}
	for range rounds {
		for _, o := range operators {
			if err := o.start("restart", &o.restart, false); err != nil {
				return err
			}
		}
	}
	return nil
}

// prepare builds an operator, and gives it a cluster with so many Apps.
func (s style) prepare(b *bench, apps int, o *operator) (err error) {
	if o.cluster, err = b.cluster(apps); err != nil {
		return err
	}
	o.args = []string{"-style", s.name}
	name := fmt.Sprintf("%s-%d-%s", strings.ReplaceAll(s.name, " ", "-"), apps, o.lib)
	if o.skipping {
		o.args, name = append(o.args, "-options", `{"SkipUnchangedWrites": true}`), name+"-skipping"
	}
	if o.cachesSecrets {
		o.args = append(o.args, "-options", withoutDisableFor)
		name += "-cached-secrets"
	}
	if b.profiles != "" {
		o.profiles = filepath.Join(b.profiles, name)
	}
	o.path, err = b.build("operator"+o.tags, o.lib)
	return err
}

// createObjects measures a start at which no owned object exists.
func (o *operator) createObjects() error {
	if err := o.cluster.reset(); err != nil {
		return err
	}
	return o.start("create", &o.create, false)
}

// createAndRestart measures one creation, and one restart after the Deployments have rolled out.
func (o *operator) createAndRestart(churn bool) error {
	if err := o.createObjects(); err != nil {
		return err
	}
	if err := o.cluster.reportRollouts(); err != nil {
		return err
	}
	return o.start("restart", &o.restart, churn)
}

// restartInTurns restarts each operator once in a round. The last round has churn.
func restartInTurns(rounds int, operators ...*operator) error {
	for round := range rounds {
		for _, o := range operators {
			if err := o.start("restart", &o.restart, round == rounds-1); err != nil {
				return err
			}
		}
	}
	return nil
}

// churnShare says that one in so many Apps changes in churn.
const churnShare = 5

// start runs the operator until it has reconciled all Apps, and adds the cost to first. With churn, changes follow.
func (o *operator) start(name string, first *samples, churn bool) error {
	c, args := o.cluster, o.args
	fmt.Printf("... %s: the operator on %s, with %d resources\n", name, o.lib, c.apps)
	if o.profiles != "" {
		args = slices.Concat(args, []string{"-profiles", o.profiles + "-" + name}) // those of the last round remain
	}
	before, err := c.serverCPU()
	if err != nil {
		return err
	}
	phase := func(p process, apps int, into *samples) error {
		if _, err := fmt.Fprintln(p.input, apps); err != nil {
			return err
		}
		figures, reportErr := p.report()
		after, err := c.serverCPU()
		if err := errors.Join(reportErr, err); err != nil {
			return err
		}
		figures[probe.ServerCPU], before = after-before, after
		*into = append(*into, figures)
		return nil
	}
	err = c.run(o.path, args, func(p process) error {
		if err := phase(p, c.apps, first); err != nil || !churn {
			return err
		}
		if err := c.forEach(c.apps/churnShare, c.change); err != nil {
			return err
		}
		return phase(p, c.apps/churnShare, &o.churn)
	})
	if err != nil {
		return err
	}
	return c.verify()
}
