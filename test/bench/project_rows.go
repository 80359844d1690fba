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

// measureProjects compares the operator inside a project as kubebuilder writes it with the same project after a migration, and with
// one as wherry new writes it.
func measureProjects(b *bench) ([]result, error) {
	theirs, migrated, fresh := &operator{lib: upstream, tags: ",project"}, &operator{lib: compat, tags: ",project"}, &operator{lib: native, tags: ",project,slim"}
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
		if err := comparesFirst.restartOnly(b, size.apps, min(b.rounds, 3), nil, all...); err != nil {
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
