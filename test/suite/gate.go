// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

// gate lists the tests that the presubmit script .ci/run adds to make test. Each of these packages
// is also in table.
//
// Measure before you add a group: with empty caches, all of .ci/run may use at most 4.5 times the
// CPU time of building the API server.
var gate = []group{
	// These three groups must stay, whatever they cost.
	{
		name:     "Root module, short form",
		dir:      ".",
		packages: everything,
		race:     true,
		flags:    short,
	},
	{
		name:     "Exported and released API",
		dir:      "test/apiparity",
		packages: everything,
	},
	{
		name:     "Released data directories",
		dir:      "test/apiserver",
		packages: []string{"./storage/file"},
		flags:    short,
	},

	// These are chosen from the tests that make test skips or shortens.
	{
		name:     "The command's changes to users' files",
		dir:      "cmd/wherry",
		packages: []string{".", "./internal/migrate"},
	},
	{
		name:     "Generated histories of children",
		dir:      "test",
		packages: []string{"./integration/histories"},
	},
	{
		name:     "The examples, and the parts of .ci/full",
		dir:      "test",
		packages: []string{"./integration/situations", "./suite"},
	},
	{
		name:     "Behaviour cases on Wherry",
		dir:      "test/bench",
		packages: []string{"./behaviour"},
		flags:    onWherry, // instead of controller-runtime
	},
}

// short holds the flags of a group that always runs with -short.
var short = []string{"-short"}
