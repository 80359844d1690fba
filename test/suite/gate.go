// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

// gate has the tests that .ci/run adds to make test. Its time is limited, so besides the first
// three groups it has only what has caught real faults. Each package is in table too.
var gate = []group{
	{name: "Root module, short form", dir: ".", packages: everything, race: true, flags: short},
	{name: "Exported and released API", dir: "test/apiparity", packages: everything},
	{name: "Released data directories", dir: "test/apiserver", packages: []string{"./storage/file"}, flags: short},

	{name: "The wherry command, and released projects", dir: "cmd/wherry", packages: []string{".", "./internal/migrate"}},
	{name: "Generated cases, and the examples in all situations", dir: "test", packages: []string{
		"./integration/histories", "./integration/combinations", "./integration/conformance", "./integration/situations"}},
	{name: "Tools for tests, short form", dir: "test", packages: []string{"./envtest/...", "./suite", "./stock"}, flags: short},
	{name: "Behaviour cases on Wherry", dir: "test/bench", packages: []string{"./behaviour"}, flags: onWherry},
	{name: "Releases, short form", dir: "test/release", packages: []string{"."}, flags: short},
	{name: "The tutorial and the scaffold", dir: "test/release", packages: []string{"."}, again: true,
		flags: []string{"-run=^TestTutorial$|^TestScaffoldIsGenerated$"}},
}

var short = []string{"-short"}
