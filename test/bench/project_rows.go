// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// fewResources is the size of an operator in a small cluster.
const fewResources = 50

func kubebuilderProject(lib library) *operator { return &operator{lib: lib, tags: ",project"} }

func newProject() *operator { return &operator{lib: native, tags: ",project,slim"} }

// measureTaught compares the reconciler of a new project with the careful hand-written one. Each has objects of its own, because
// their labels and field managers differ.
func measureTaught(b *bench) ([]result, error) {
	theirs, ours := kubebuilderProject(upstream), newProject()
	for _, o := range []*operator{theirs, ours} {
		if err := comparesFirst.run(b, b.resources, min(b.rounds, 3), o); err != nil {
			return nil, err
		}
	}
	return ours.compare("as taught", theirs), nil
}

// measureProjects compares the operator inside a project as kubebuilder writes it with the same project after a migration, and with
// one as wherry new writes it.
func measureProjects(b *bench) ([]result, error) {
	theirs, migrated, fresh := kubebuilderProject(upstream), kubebuilderProject(compat), newProject()
	all := []*operator{theirs, migrated, fresh}
	figures := map[*operator]probe.Figures{theirs: {}, migrated: {}, fresh: {}}
	for _, size := range []struct {
		apps int
		unit probe.Unit
	}{{b.resources, probe.Heap}, {fewResources, probe.Peak}} {
		creator := &operator{lib: compat}
		if err := comparesFirst.restartOnly(b, size.apps, 1, nil, creator); err != nil { // it creates whatever is missing
			return nil, err
		}
		if err := comparesFirst.restartOnly(b, size.apps, min(b.rounds, 3), nil, theirs, migrated); err != nil {
			return nil, err
		}
		if err := comparesFirst.run(b, size.apps, min(b.rounds, 3), fresh); err != nil { // with objects of its own
			return nil, err
		}
		for _, o := range all {
			figures[o][size.unit], o.restart = o.restart.median(size.unit), nil
		}
	}
	for _, o := range all {
		info, err := os.Stat(o.path)
		if err != nil {
			return nil, fmt.Errorf("measure the program: %w", err)
		}
		figures[o][probe.Size] = float64(info.Size()) / 1e6
	}
	other := samples{figures[theirs]}
	return append(compare("new project", samples{figures[fresh]}, other), compare("migrated project", samples{figures[migrated]}, other)...), nil
}
