// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// fewResources is the number of resources in the small cluster.
const fewResources = 50

func kubebuilderProject(lib library) *operator { return &operator{lib: lib, tags: ",project"} }

func newProject() *operator { return &operator{lib: native, tags: ",project,slim"} }

// withoutDisableFor is the client.CacheOptions, as JSON, that make a new project cache all Secrets.
// It removes DisableFor, as docs/cache.md tells users to do.
const withoutDisableFor = `{"DisableFor": null}`

// cachedSecretsRestart names the results in which both libraries cache Secrets.
const cachedSecretsRestart = "new project, cached Secrets" + restartPhase

// projects holds the variants of the operator that are compared. All do the same work, but they
// differ in how the project was scaffolded and in the library that it uses.
type projects struct {
	theirs      *operator // as kubebuilder writes it, on controller-runtime; it caches Secrets
	migrated    *operator // the same code on Wherry
	fresh       *operator // as wherry new writes it; it keeps only the Secrets that it has read
	freshCached *operator // the same binary as fresh, with cached Secrets
	freshTuned  *operator // the same binary as fresh, with fewerCollections
}

func newProjects() projects {
	p := projects{
		theirs:      kubebuilderProject(upstream),
		migrated:    kubebuilderProject(compat),
		fresh:       newProject(),
		freshCached: newProject(),
		freshTuned:  newProject(),
	}
	p.freshCached.cachesSecrets = true
	p.freshTuned.env = []string{fewerCollections}
	return p
}

// measureProjects measures the projects in alternating runs.
func measureProjects(b *bench) ([]result, error) {
	p, rounds := newProjects(), min(b.rounds, leastPairs)
	for _, o := range []*operator{p.theirs, p.migrated, p.fresh, p.freshCached, p.freshTuned} {
		if err := comparesFirst.prepare(b, b.resources, o); err != nil {
			return nil, err
		}
	}

	for range rounds {
		if err := p.runRound(); err != nil {
			return nil, err
		}
	}

	tuned := compare("new project, "+fewerCollections+": restart", p.freshTuned.restart, p.theirs.restart)
	return append(p.results(), tuned...), nil
}

// results compares the phases that the projects have run with those of the project on
// controller-runtime.
func (p projects) results() []result {
	return slices.Concat(
		p.fresh.compare("new project", p.theirs),
		compare(cachedSecretsRestart, p.freshCached.restart, p.theirs.restart),
		p.migrated.compare("migrated project", p.theirs),
	)
}

// runRound measures each project once. To save time, only two of them create their children. The
// migrated project restarts on the objects that controller-runtime created. The new project can't
// use those, because its labels and field managers differ, so it creates its own, and freshCached
// and freshTuned then restart on them.
func (p projects) runRound() error {
	if err := p.theirs.runAllPhases(); err != nil {
		return err
	}
	if err := p.migrated.start("restart", &p.migrated.restart, true); err != nil {
		return err
	}
	if err := p.fresh.runAllPhases(); err != nil {
		return err
	}
	if err := p.freshCached.start("restart", &p.freshCached.restart, false); err != nil {
		return err
	}
	return p.freshTuned.start("restart", &p.freshTuned.restart, false)
}

// measureSmallCluster compares the peak memory of the projects at a restart with few resources.
func measureSmallCluster(b *bench) ([]result, error) {
	p, rounds := newProjects(), min(b.rounds, 3)

	// This run isn't reported. It only creates the children for the restarts that follow.
	err := comparesFirst.restartOnly(b, fewResources, 1, &operator{lib: compat})
	if err != nil {
		return nil, err
	}
	err = comparesFirst.restartOnly(b, fewResources, rounds, p.theirs, p.migrated)
	if err != nil {
		return nil, err
	}

	// The new project needs children of its own.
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
