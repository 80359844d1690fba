// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"

	"github.com/wherry-dev/wherry/test/internal/failure"
)

// mode is a way to run the suite.
type mode struct {
	target       string // of make
	groups       []group
	timeout      string           // for each package; after it, go test prints all stacks
	runs         func(group) bool // selects the groups of a whole run
	race         func(group) bool
	all          bool   // without -short
	reuse        bool   // results outside the root module count again while their inputs are the same
	vet          string // the value of go test -vet
	announcement string // what a whole run does and how long it takes
}

// CI vets in make lint, so only fullMode does it here.
var (
	shortMode = mode{
		target: "test", groups: table, timeout: "20m",

		runs:  func(g group) bool { return g.in&inTest != 0 },
		race:  func(group) bool { return false },
		reuse: true,
		vet:   "off",

		announcement: "Running the short tests that have not passed since the last change; make test-all runs everything.",
	}
	gateMode = mode{
		target: "test-gate", groups: gate, timeout: "20m",

		runs: fullMode.runs,
		race: longMode.race,
		all:  true,
		vet:  "off",

		announcement: "Running the race detector, the checks of released names and data, and chosen long tests.",
	}
	beforeLongMode = mode{
		target: "test", groups: table, timeout: "20m",

		runs: func(g group) bool { return g.in == inTest },
		race: shortMode.race,
		vet:  "off",

		announcement: "Running the short form of the tests, without the packages that make test-long runs in full.",
	}
	longMode = mode{
		target: "test-long", groups: table, timeout: "70m",

		runs: func(g group) bool { return g.in&inLong != 0 },
		race: func(g group) bool { return g.race },
		all:  true,
		vet:  "off",

		announcement: "Running long forms, generated cases, the race detector and the tests of our tools: 25 minutes or more on 2 cores.",
	}
	fullMode = mode{
		target: "test-all", groups: table, timeout: "70m",

		runs: func(group) bool { return true },
		race: func(g group) bool { return g.race || g.dir == "test" },
		all:  true,
		vet:  "all",

		announcement: "Running every test in full: 30 minutes or more on 2 cores.",
	}
)

// only limits a whole run to a part of .ci/full. An empty name changes nothing.
func (m mode) only(part string) (mode, error) {
	if part == "" {
		return m, nil
	}

	runs := m.runs
	m.runs = func(g group) bool { return runs(g) && g.part == part }
	m.announcement = fmt.Sprintf("Running the part %s of make %s.", part, m.target)
	if !slices.ContainsFunc(m.groups, m.runs) {
		return m, fmt.Errorf("make %s has no part %q: see test/suite/table.go", m.target, part)
	}
	return m, nil
}

// command returns the make command for this mode with further flags for go test.
func (m mode) command(testFlags string) string {
	if testFlags == "" {
		return "make " + m.target
	}
	return "make " + m.target + " TEST_FLAGS=" + failure.Quote(testFlags)
}
