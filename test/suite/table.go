// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

// group is a row of the table: packages of one module that are tested in the same way.
type group struct {
	name      string
	dir       string   // the module's folder, relative to the root of the repository
	packages  []string // patterns as for go test
	in        targets  // the make targets that run the group
	part      string   // the part of .ci/full that runs the group, if it has inLong
	race      bool     // use the race detector, except in make test, which would recompile client-go
	flags     []string // for go test
	longFlags []string // flags that the tests define, passed only in modes without -short
	again     bool     // also take packages that another group has, to test them in a second way
	omitted   bool     // take the packages without testing them; name gives the reason
}

// targets is a set of make targets. make test-all runs every group.
type targets int

const (
	inTest  targets = 1 << iota // make test, with -short
	inLong                      // make test-long, without -short
	inStock                     // make test-stock, which has its own groups in stock.go
)

// table defines how each package is tested. A package belongs to the first group that matches it.
//
// A test's "short form" is what it does with -short, and its "long form" is what it does without.
// Set inLong on a group if its tests have a long form or need the race detector. .ci/full then runs
// the group only as part of make test-long.
var table = []group{
	// The simulations run many seeds and are ten times slower under the race detector, so only their
	// short form runs with it.
	{name: "Simulations", dir: ".", packages: simulations, in: inTest | inLong, part: "root"},
	{name: "Root module", dir: ".", packages: everything, in: inTest | inLong, part: "root", race: true},
	{
		name: "Simulations, short form", dir: ".", packages: simulations,
		in: inLong, part: "root", race: true, again: true, flags: short,
	},

	// These cover concurrency that needs a real server: informers, leader elections, shards and the
	// renewal of certificates.
	{
		name: "Concurrent integration tests", dir: "test",
		in: inTest | inLong, part: "integration", race: true,
		packages: []string{
			"./integration/manager", "./integration/cache", "./integration/controller",
			"./integration/tracking", "./integration/webhook",
		},
	},
	{
		name: "Generated cases, larger examples and the simulated cluster", dir: "test",
		in: inLong, part: "integration",
		packages: []string{
			"./integration/histories", "./integration/combinations", "./integration/conformance",
			"./integration/debugpage", "./integration/database", "./integration/hosted",
			"./integration/patterns", "./integration/tenants", "./integration/cluster",
			"./integration/situations", "./integration/ship",
		},
	},
	// These can skip the race detector, because the groups above already run the same concurrent code
	// with it.
	{
		name: "Other integration tests, and rules", dir: "test",
		in: inTest | inLong, part: "integration", packages: []string{"./integration/...", "./repository"},
	},
	{
		name: "operatortest with real operators", dir: "test",
		in: inLong, part: "tools", packages: []string{"./operatortest/internal/rehearsal"},
	},
	// Unlike the group above, these need no server in their short form, so make test can run them.
	{
		name: "The verdicts of operatortest", dir: "test",
		in: inTest | inLong, part: "tools", packages: []string{"./operatortest", "./operatortest/internal/..."},
	},
	{name: "Tools for tests", dir: "test", packages: everything, in: inLong, part: "tools"},
	// Only the short form gets the race detector, since the long form mostly runs the same code on
	// more controllers.
	{
		name: "Fault explorer, short form", dir: "test", packages: []string{"./fault"},
		in: inLong, part: "tools", race: true, again: true, flags: short,
	},

	{
		name: "Storage engine", dir: "test/apiserver", packages: []string{"./storage/file"},
		in: inTest | inLong, part: "tools",
	},
	{name: "API server", dir: "test/apiserver", packages: everything, in: inLong, part: "tools"},
	// Only the short form gets the race detector, since the long form would be too slow. The crash
	// simulation is deterministic, so it doesn't need the detector.
	{
		name: "Storage engine, short form", dir: "test/apiserver", packages: []string{"./storage/file"},
		in: inLong, part: "tools", race: true, again: true,
		flags: []string{"-short", "-skip=^TestSimulatedCrashes$"},
	},

	// The long form of these two only tries more faults, which make soak-faults covers.
	{name: "Greeter example", dir: "examples/greeter", packages: everything, in: inTest},
	{name: "Scaffold of an operator", dir: "examples/operator", packages: everything, in: inTest},
	// This is not in make test, because it would download many more modules.
	{name: "Tracing with OpenTelemetry", dir: "examples/tracing", packages: everything, in: inLong, part: "tools"},
	// Its tests install a missing Gitea with micromamba, and fail if they cannot.
	{name: "An operator for Gitea", dir: "examples/gitea", packages: everything, in: inLong, part: "gitea"},

	{
		name: "Behaviour cases on Wherry", dir: "test/bench", packages: []string{"./behaviour"},
		in: inLong, part: "tools", flags: onWherry,
	},
	{
		name: "Behaviour cases on controller-runtime", dir: "test/bench", packages: []string{"./behaviour"},
		in: inLong, part: "tools", again: true,
	},
	{name: "Scenarios for stock servers", dir: "test/bench", packages: []string{"./stock"}, in: inStock},
	{name: "Both libraries side by side", dir: "test/bench", packages: everything, in: inLong, part: "tools"},

	{name: "Import paths of controller-runtime", dir: "compat", packages: everything, in: inTest},
	{name: "Exported API", dir: "test/apiparity", packages: everything, in: inLong, part: "tools"},
	// These run the go command hundreds of times, or wait for servers.
	{
		name: "The wherry command", dir: "cmd/wherry",
		packages: []string{".", "./internal/migrate", "./internal/storage"},
		in:       inLong, part: "command",
	},
	{name: "Parts of the wherry command", dir: "cmd/wherry", packages: everything, in: inTest | inLong, part: "command"},
	{
		name: "Releases", dir: "test/release", packages: []string{"."}, in: inLong, part: "release",
		longFlags: []string{"-test-before-merge", "-cache-miss"},
	},
	{name: "Tools for releases", dir: "test/release", packages: everything, in: inLong, part: "release"},
}

// slowest lists the packages to start first, so that none of them is left running alone at the end.
// A package of the root module stands for its whole job.
var slowest = []string{
	"test/release", "test/fault", "cache", ".", "test/apiserver/program", "test/bench/behaviour", "test/envtest",
	"test/integration/ship", "test/bench/stock",
	"test/integration/replicaset", "test/integration/cluster", "test/integration/manager",
	"test/integration/cache", "test/integration/hosted", "test/integration/keep",
	"test/integration/examples", "examples/operator/test/e2e", "test/integration/situations",
	"test/operatortest/internal/rehearsal",
	"cmd/wherry", // last, so that test/release has already compiled controller-gen
}

// exclusive lists sets of packages that must not run at the same time.
var exclusive = [][]string{
	// Their programs listen on fixed ports.
	{"test/bench", "test/bench/programs/operator"},
	// They install helm or kubectl.
	{"test/release", "test/integration/ship", "test/integration/cluster", "cmd/ship/internal/chart"},
	// They build the same binary.
	{"test/operatortest", "test/operatortest/internal/rehearsal", "examples/operator/test/e2e"},
}

var (
	// everything matches all packages of a module.
	everything = []string{"./..."}
	// simulations are the packages of the root module whose long form runs many seeds.
	simulations = []string{"./cache", "./manager/shards"}
	// onWherry builds the bench module with Wherry instead of controller-runtime, using a module file
	// that the Makefile generates.
	onWherry = []string{"-mod=mod", "-modfile=../../bin/ours.mod"}
)
