// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

// gate has the tests that .ci/run adds to make test. From empty caches, all of .ci/run may take 4.5
// times the CPU time of the API server's build, so measure before you add a group. The first three
// must stay. Each package is in table too.
var gate = []group{
	{name: "Root module, short form", dir: ".", packages: everything, race: true, flags: short},
	{name: "Exported and released API", dir: "test/apiparity", packages: everything},
	{name: "Released data directories", dir: "test/apiserver", packages: []string{"./storage/file"}, flags: short},

	{name: "The command's changes to users' files", dir: "cmd/wherry", packages: []string{".", "./internal/migrate"}},
	{name: "Generated histories of children", dir: "test", packages: []string{"./integration/histories"}},
	{name: "The examples, and the parts of .ci/full", dir: "test", packages: []string{"./integration/situations", "./suite"}},
	{name: "Behaviour cases on Wherry", dir: "test/bench", packages: []string{"./behaviour"}, flags: onWherry},
}

var short = []string{"-short"}
