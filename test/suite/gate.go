// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import "strings"

// gate lists the extra tests that the presubmit script .ci/run runs on top of make test. It is a
// small selection of the slower checks, so all of these packages also appear in table.go.
//
// Measure before you add a group: with empty caches, all of .ci/run may use at most six times the
// CPU time of building the API server. test/README.md has the measured times.
var gate = []group{
	// These two groups must stay, whatever they cost.
	{
		name:     "Root module, short form",
		dir:      ".",
		packages: everything,
		race:     true,
		flags:    short,
	},
	{
		name:     "Exported API",
		dir:      "test/apiparity",
		packages: everything,
	},

	// These cover shipped code that deletes or rewrites users' data or files.
	{
		name:     "The command's changes to users' files and stored objects",
		dir:      "cmd/wherry",
		packages: []string{".", "./internal/migrate", "./internal/storage"},
		// This script guards no data, and go fix analyses all of a project's dependencies.
		flags: []string{"-skip=^TestScript$/^new_go_fix$"},
	},
	{
		name:     "CRDs and bindings in users' clusters",
		dir:      "test",
		packages: []string{"./integration/ship"},
		flags: onlyTests(
			"TestUndeployKeepsObjects", "TestUndeployKeepsWhatItCannotList",
			"TestDeployKeepsOthersBindings", "TestSecondNamespace",
		),
	},
	{
		name:     "Users' clusters and directories in envtest",
		dir:      "test",
		packages: []string{"./envtest"},
		flags: onlyTests(
			"TestExistingCluster", "TestOnlyTrueMeansTheExistingCluster",
			"TestDataSurvivesARestart", "TestCertificateOfTheCaller",
		),
	},
	{
		name:     "Files in the server's data directory",
		dir:      "test/apiserver",
		packages: []string{"./internal/identity", "./internal/private", "./internal/datadir"},
	},
	{
		name:     "Damaged, shared and replaced data directories",
		dir:      "test/apiserver",
		packages: []string{"./program"},
		flags: onlyTests(
			"TestDamagedFoldersStayAsTheyAre", "TestRepair", "TestCheckAndRepairRefuse",
			"TestOneServerPerFolder", "TestBackupIsPutInPlaceUnderARunningServer",
		),
	},

	// These are a selection of the other tests that make test skips or shortens.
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
		name:     "The checks themselves",
		dir:      "test",
		packages: []string{"./repository/makefile"},
		flags: onlyTests(
			"TestLintReportsPlantedFindings", "TestLintFailsWithGofmt",
			"TestScriptsIgnoreExportedVariables", "TestTargetsIgnoreTheExistingCluster",
		),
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

// onlyTests returns the flags of a group that runs just the named tests of a slow package.
func onlyTests(names ...string) []string {
	return []string{"-run=^(" + strings.Join(names, "|") + ")$"}
}
