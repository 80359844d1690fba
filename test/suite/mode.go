// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/internal/shellword"
)

// A mode defines which groups of packages a make target tests, and with which flags. The comments
// below refer to two CI scripts: .ci/run is the presubmit check, and .ci/full is the complete one.
type mode struct {
	target       string           // the make target that selects this mode
	groups       []group          // those of table.go, gate.go or stock.go
	timeout      string           // for each package; after it, go test prints all stacks
	runs         func(group) bool // whether a group runs if the user names no packages
	race         func(group) bool // whether a group runs with the race detector
	all          bool             // run without -short
	reuse        bool             // use cached results outside the root module too; see setInputs
	stock        bool             // run on stock servers instead of the embedded one
	oldest       bool             // install only the oldest of them
	omitTimes    bool             // leave out the table of times, except with -v
	vet          string           // the value of go test -vet
	announcement string           // what a whole run does and how long it takes
}

// Predicates for the runs and race fields.
func allGroups(group) bool       { return true }
func noGroups(group) bool        { return false }
func markedForRace(g group) bool { return g.race }

// Only fullMode runs go vet, because CI already runs it in make lint.
var (
	// shortMode is the default, for everyday work.
	shortMode = mode{
		target: "test", groups: table, timeout: "20m",

		runs:      func(g group) bool { return g.in&inTest != 0 },
		race:      noGroups,
		reuse:     true,
		omitTimes: true,
		vet:       "off",

		announcement: "Running the short tests that have not passed since the last change; make test-all runs everything.",
	}

	// gateMode is what the presubmit script .ci/run adds to shortMode.
	gateMode = mode{
		target: "test-gate", groups: gate, timeout: "40m",

		runs: allGroups,
		race: markedForRace,
		all:  true,
		vet:  "off",

		announcement: "Running the race detector, the check of the API, and the tests that guard users' data.",
	}

	// stockMode runs the tests that need a server on unmodified kube-apiserver binaries.
	stockMode = mode{
		target: "test-stock", groups: onStock, timeout: "40m",

		runs:  allGroups,
		race:  noGroups,
		all:   true,
		stock: true,
		vet:   "off",

		announcement: "Running the integration tests on stock servers.",
	}

	// beforeLongMode is the make test that .ci/full runs before make test-long. It leaves out the
	// groups that longMode runs, so that none is tested twice.
	beforeLongMode = mode{
		target: "test", groups: table, timeout: "20m",

		runs: func(g group) bool { return g.in == inTest },
		race: noGroups,
		vet:  "off",

		announcement: "Running the short form of the tests, without the packages that make test-long runs in full.",
	}

	// longMode runs the slow tests, and the race detector where the table asks for it.
	longMode = mode{
		target: "test-long", groups: table, timeout: "140m",

		runs: func(g group) bool { return g.in&inLong != 0 },
		race: markedForRace,
		all:  true,
		vet:  "off",

		announcement: "Running long forms, generated cases, the race detector and the tests of our tools: about two hours on 2 cores.",
	}

	// fullMode runs every group, and extends the race detector to the whole "test" module.
	fullMode = mode{
		target: "test-all", groups: table, timeout: "140m",

		runs: allGroups,
		race: func(g group) bool { return g.race || g.dir == "test" },
		all:  true,
		vet:  "all",

		announcement: "Running every test in full: two hours or more on 2 cores.",
	}
)

// only restricts m to the groups in the named part of .ci/full, which is split into parts that can
// run separately. If part is empty, it returns m unchanged.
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

// announce says what a whole run does, and which packages it omits.
func (m mode) announce() {
	fmt.Println(m.announcement)
	for _, g := range m.groups {
		if g.omitted {
			fmt.Printf("Skipping %s in ./%s, because %s.\n", strings.Join(g.packages, " "), g.dir, g.name)
		}
	}
}

// command returns the make command that runs this mode with additional go test flags.
func (m mode) command(testFlags string) string {
	if testFlags == "" {
		return "make " + m.target
	}
	return "make " + m.target + " TEST_FLAGS=" + shellword.Quote(testFlags)
}
