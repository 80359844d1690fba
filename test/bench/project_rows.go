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
	p, rounds := newProjects(), min(b.rounds, 3)
	err := comparesFirst.run(b, b.resources, rounds, p.theirs)
	if err != nil {
		return nil, err
	}
	beside := kubebuilderProject(upstream) // takes turns with the migrated project
	err = comparesFirst.restartOnly(b, b.resources, rounds, nil, beside, p.migrated)
	if err != nil {
		return nil, err
	}
	err = comparesFirst.run(b, b.resources, rounds, p.fresh) // with objects of its own, because labels and field managers differ
	if err != nil {
		return nil, err
	}
	return slices.Concat(
		p.fresh.compare("new project", p.theirs),
		compare("migrated project: restart", p.migrated.restart, beside.restart),
	), nil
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
