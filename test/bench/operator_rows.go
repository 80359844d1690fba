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

// A style is the way in which the measured operator, programs/operator, writes its children.
type style struct {
	name string
	// wasteful is set for a style that writes even if nothing has changed. Such a style is also
	// measured with SkipUnchangedWrites.
	wasteful bool
}

// Wasteful styles are measured with only 1/wastefulShare of the resources, because they would
// otherwise keep the server busy for minutes.
const wastefulShare = 3

var (
	comparesFirst  = style{name: "compares first"}
	createOrUpdate = style{name: "CreateOrUpdate", wasteful: true}
	apply          = style{name: "Apply", wasteful: true}
)

// operator is one build and configuration of programs/operator, with its measurements.
type operator struct {
	lib            library
	tags           string   // build tags, each after a comma
	skipsUnchanged bool     // it runs with SkipUnchangedWrites
	cachesSecrets  bool     // overrides the default of a new project
	env            []string // added to its environment

	// prepare sets these.
	cluster  *cluster
	path     string // of the binary
	args     []string
	profiles string // the prefix of the profiles' paths, or empty for no profiles

	// The cost of each phase.
	create  samples // the first start, which creates all children
	restart samples // a start with nothing to change
	noOps   samples // after a restart, an event for each App that needs no write
	churn   samples // after that, changes to some Apps
}

// These suffixes name the results of the phases. The last two make up the steady state.
const (
	createPhase  = ": create"
	restartPhase = ": restart"
	noOpPhase    = ": no-op events"
	churnPhase   = ": churn"
)

// compare compares o with other in each phase that o has run, and labels the results with name.
func (o *operator) compare(name string, other *operator) []result {
	return slices.Concat(
		compare(name+createPhase, o.create, other.create),
		compare(name+restartPhase, o.restart, other.restart),
		compare(name+noOpPhase, o.noOps, other.noOps),
		compare(name+churnPhase, o.churn, other.churn),
	)
}

// measure compares the libraries with an operator that writes in this style.
func (s style) measure(b *bench) ([]result, error) {
	if s.wasteful {
		return s.measureWasteful(b)
	}

	theirs, ours := &operator{lib: upstream}, &operator{lib: compat}
	if err := s.run(b, b.resources, min(b.rounds, leastPairs), theirs, ours); err != nil {
		return nil, err
	}
	return ours.compare("hand-written", theirs), nil
}

// measureWasteful runs a single round with fewer resources, with and without SkipUnchangedWrites.
func (s style) measureWasteful(b *bench) ([]result, error) {
	theirs, ours := &operator{lib: upstream}, &operator{lib: compat}
	skipping := &operator{lib: compat, skipsUnchanged: true}
	if err := s.run(b, b.resources/wastefulShare, 1, ours, theirs, skipping); err != nil {
		return nil, err
	}
	return slices.Concat(
		ours.compare(s.name, theirs),
		skipping.compare(s.name+" with SkipUnchangedWrites", theirs),
	), nil
}

// run measures every phase of the operators in one cluster. The restarts all use the objects that
// the last operator created.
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

// restartOnly measures restarts in a cluster whose objects already exist.
func (s style) restartOnly(b *bench, apps, rounds int, operators ...*operator) error {
	for _, o := range operators {
		if err := s.prepare(b, apps, o); err != nil {
			return err
		}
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

// prepare builds an operator and assigns it a cluster with the given number of Apps.
func (s style) prepare(b *bench, apps int, o *operator) (err error) {
	if o.cluster, err = b.cluster(apps); err != nil {
		return err
	}

	o.args = []string{"-style", s.name}
	name := fmt.Sprintf("%s-%d-%s", strings.ReplaceAll(s.name, " ", "-"), apps, o.lib)
	if o.skipsUnchanged {
		o.args = append(o.args, "-options", `{"SkipUnchangedWrites": true}`)
		name += "-skipping"
	}
	if o.cachesSecrets {
		o.args = append(o.args, "-options", withoutDisableFor)
		name += "-cached-secrets"
	}
	for _, variable := range o.env {
		name += "-" + variable
	}
	if strings.Contains(o.tags, ",project") {
		o.args = append(o.args, "-metrics-cert-path", b.dir)
	}
	if b.profiles != "" {
		o.profiles = filepath.Join(b.profiles, name)
	}

	o.path, err = b.build("operator"+o.tags, o.lib)
	return err
}

// createObjects measures a first start, when no owned objects exist yet.
func (o *operator) createObjects() error {
	if err := o.cluster.reset(); err != nil {
		return err
	}
	return o.start("create", &o.create, false)
}

// runAllPhases measures one creation and, after the Deployments have rolled out, one restart with
// the steady state that follows it.
func (o *operator) runAllPhases() error {
	if err := o.createObjects(); err != nil {
		return err
	}
	if err := o.cluster.reportRollouts(); err != nil {
		return err
	}
	return o.start("restart", &o.restart, true)
}

// restartInTurns restarts each operator once per round, and adds the steady state in the last round.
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

// During churn, one in every churnShare Apps changes.
const churnShare = 5

// start starts the operator, waits until it has reconciled all Apps, and appends the cost to
// startCost. If steadyState is set, it then measures o.noOps and o.churn too. Finally, it stops the
// operator and verifies its work.
func (o *operator) start(name string, startCost *samples, steadyState bool) error {
	c, args := o.cluster, o.args
	fmt.Printf("... %s: the operator on %s, with %d resources\n", name, o.lib, c.apps)
	if o.profiles != "" {
		// Each round overwrites the profiles of the previous one.
		args = slices.Concat(args, []string{"-profiles", o.profiles + "-" + name})
	}

	serverCPUBefore, err := c.serverCPU()
	if err != nil {
		return err
	}

	// measurePhase tells the operator how many Apps to expect, and waits for its report.
	measurePhase := func(p process, apps int, into *samples) error {
		if _, err := fmt.Fprintln(p.input, apps); err != nil {
			return err
		}
		figures, reportErr := p.report()
		serverCPUAfter, err := c.serverCPU()
		if err := errors.Join(reportErr, err); err != nil {
			return err
		}
		figures[probe.ServerCPU] = serverCPUAfter - serverCPUBefore
		serverCPUBefore = serverCPUAfter
		*into = append(*into, figures)
		return nil
	}

	err = c.runWithEnv(o.path, args, o.env, func(p process) error {
		if err := measurePhase(p, c.apps, startCost); err != nil {
			return err
		}
		if !steadyState {
			return nil
		}

		// The operator watches its Deployments, but uses nothing of their status.
		if err := c.reportRollouts(); err != nil {
			return err
		}
		if err := measurePhase(p, c.apps, &o.noOps); err != nil {
			return err
		}

		if err := c.forEach(c.apps/churnShare, c.change); err != nil {
			return err
		}
		return measurePhase(p, c.apps/churnShare, &o.churn)
	})
	if err != nil {
		return err
	}
	return c.verify()
}
