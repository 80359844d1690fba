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
	skipping, headless     bool
	cluster                *cluster
	path                   string
	args                   []string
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
		if err := s.run(b, b.resources, b.rounds, theirs, ours); err != nil {
			return nil, err
		}
		return ours.compare(s.name, theirs), nil
	}
	if err := s.run(b, b.resources/wastefulShare, 1, ours, theirs, skipping); err != nil {
		return nil, err
	}
	return append(ours.compare(s.name, theirs), skipping.compare(s.name+", skipping", theirs)...), nil
}

// measureGrowth compares Wherry with itself. It takes the style that uses all of the machinery.
func measureGrowth(b *bench) (_ []result, err error) {
	// For each address that it gives to a Service, kube-apiserver counts all others. That quadratic work would share the operator's cores.
	small, large := &operator{lib: compat, skipping: true, headless: true}, &operator{lib: compat, skipping: true, headless: true}
	// Both clusters run at the same time, so that the operators can take turns: the speed of a machine changes within minutes.
	larger := *b
	larger.running = nil
	defer func() { err = errors.Join(err, larger.stopCluster()) }()
	if err := apply.create(&larger, 10*b.resources, large); err != nil {
		return nil, err
	}
	rounds := min(b.rounds, 3)
	if err := apply.create(b, b.resources, slices.Repeat([]*operator{small}, rounds)...); err != nil {
		return nil, err
	}
	if err := restartInTurns(rounds, small, large); err != nil {
		return nil, err
	}
	return large.compare(fmt.Sprintf("Wherry, %d against %d resources", 10*b.resources, b.resources), small), nil
}

// run measures all phases of the operators in one cluster.
func (s style) run(b *bench, apps, rounds int, operators ...*operator) error {
	if err := s.create(b, apps, operators...); err != nil {
		return err
	}
	return restartInTurns(rounds, operators...)
}

// create lets each operator create all objects. Those of the last one stay.
func (s style) create(b *bench, apps int, operators ...*operator) error {
	c, err := b.cluster(apps)
	if err != nil {
		return err
	}
	for _, o := range operators {
		if o.path, err = b.build("operator", o.lib); err != nil {
			return err
		}
		o.cluster, o.args = c, s.args(o, b.profiles)
		if err := c.reset(); err != nil {
			return err
		}
		if err := o.start(&o.create, false); err != nil {
			return err
		}
	}
	return c.forEach(apps, c.reportRollout)
}

// restartInTurns restarts each operator once in a round. The last round has churn.
func restartInTurns(rounds int, operators ...*operator) error {
	for round := range rounds {
		for _, o := range operators {
			if err := o.start(&o.restart, round == rounds-1); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s style) args(o *operator, profiles string) []string {
	args, name := []string{"-style", s.name}, strings.ReplaceAll(s.name, " ", "-")+"-"+string(o.lib)
	if o.skipping {
		args, name = append(args, "-options", `{"SkipUnchangedWrites": true}`), name+"-skipping"
	}
	if o.headless {
		args = append(args, "-headless")
	}
	if profiles != "" {
		args = append(args, "-profiles", filepath.Join(profiles, name)) // those of the last restart remain
	}
	return args
}

// churnShare says that one in so many Apps changes in churn.
const churnShare = 5

// start runs the operator until it has reconciled all Apps, and adds the cost to first. With churn, changes follow.
func (o *operator) start(first *samples, churn bool) error {
	c := o.cluster
	fmt.Printf("... starting the operator on %s, with %d resources\n", o.lib, c.apps)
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
	err = c.run(o.path, o.args, func(p process) error {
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
