// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// fewResources is the size of an operator in a small cluster.
const fewResources = 50

func kubebuilderProject(lib library) *operator { return &operator{lib: lib, tags: ",project"} }

func newProject() *operator { return &operator{lib: native, tags: ",project,slim"} }

// projects has the operator inside a project as kubebuilder writes it, the same project after a migration, and one as wherry new
// writes it.
type projects struct{ theirs, migrated, fresh *operator }

func newProjects() projects {
	return projects{theirs: kubebuilderProject(upstream), migrated: kubebuilderProject(compat), fresh: newProject()}
}

// measureProjects compares all phases of a new project, and the restart of a migrated one, with the project on controller-runtime.
func measureProjects(b *bench) ([]result, error) {
	p, rounds := newProjects(), min(b.rounds, leastPairs)
	for _, o := range []*operator{p.theirs, p.migrated, p.fresh} {
		if err := comparesFirst.prepare(b, b.resources, o); err != nil {
			return nil, err
		}
	}

	for round := range rounds {
		if err := p.runRound(round == rounds-1); err != nil {
			return nil, err
		}
	}
	return slices.Concat(
		p.fresh.compare("new project", p.theirs),
		compare("migrated project: restart", p.migrated.restart, p.theirs.restart),
	), nil
}

// runRound measures each project once. The migrated project restarts on the objects from
// controller-runtime. The new one needs its own, because labels and field managers differ.
func (p projects) runRound(churn bool) error {
	if err := p.theirs.createAndRestart(churn); err != nil {
		return err
	}
	if err := p.migrated.start("restart", &p.migrated.restart, false); err != nil {
		return err
	}
	return p.fresh.createAndRestart(churn)
}

// measureSmallCluster compares the peak memory of the projects at a restart with few resources.
func measureSmallCluster(b *bench) ([]result, error) {
	p, rounds := newProjects(), min(b.rounds, 3)
	err := comparesFirst.restartOnly(b, fewResources, 1, nil, &operator{lib: compat}) // it creates whatever is missing
	if err != nil {
		return nil, err
	}
	err = comparesFirst.restartOnly(b, fewResources, rounds, nil, p.theirs, p.migrated)
	if err != nil {
		return nil, err
	}
	err = comparesFirst.run(b, fewResources, rounds, p.fresh)
	if err != nil {
		return nil, err
	}
	peak := func(o *operator) samples { return samples{{probe.Peak: o.restart.median(probe.Peak)}} }
	return slices.Concat(
		compare("new project with 50 resources", peak(p.fresh), peak(p.theirs)),
		compare("migrated project with 50 resources", peak(p.migrated), peak(p.theirs)),
	), nil
}
