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
		name:     "The command's changes to users' files",
		dir:      "cmd/wherry",
		packages: []string{"."},
		// These scripts merge, delete and restore files, with a stand-in for controller-gen.
		flags: []string{"-run=^TestScript$/^(put_back|hangup|versions|retire_.*|upgrade_.*)$"},
	},
	{
		name:     "Users' go.mod and vendor directory",
		dir:      "cmd/wherry",
		packages: []string{"./internal/migrate"},
		flags: onlyTests(
			"TestEditsInVendor", "TestUpgradeOfVendor", "TestUndoKeepsEdits", "TestUndoAfterKill",
			"TestErrorsChangeNothing", "TestFailingWritesChangeNothing", "TestFailedUpgradeChangesNothing",
		),
	},
	{
		name:     "Users' stored objects",
		dir:      "cmd/wherry",
		packages: []string{"./internal/storage"},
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
	{
		name:     "Generated histories of children",
		dir:      "test",
		packages: []string{"./integration/histories"},
	},
	{
		name:     "The developer's cluster",
		dir:      "test",
		packages: []string{"./repository/makefile"},
		flags:    onlyTests("TestTargetsIgnoreTheExistingCluster"),
	},

	// This notices a test that has dropped out of the gate or of .ci/full.
	{
		name:     "The lists of tests",
		dir:      "test",
		packages: []string{"./suite"},
		flags:    onlyTests("TestGateNamesExistingTests", "TestEachPackageBelongsToAPart"),
	},
}

// short holds the flags of a group that always runs with -short.
var short = []string{"-short"}

// onlyTests returns the flags of a group that runs just the named tests of a slow package.
func onlyTests(names ...string) []string {
	return []string{"-run=^(" + strings.Join(names, "|") + ")$"}
}
