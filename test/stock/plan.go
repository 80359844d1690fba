// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// suite is a package with tests.
type suite struct {
	dir     string // relative to the folder test
	omitted []omission
	// oldestOnly is for suites whose requests other suites try on every release, or whose protocol is the same in all of them. The
	// embedded server has the newest version, so they still run at both ends of the supported range.
	oldestOnly bool
}

// omission is a suite, test or subtest that cannot run on a stock server.
type omission struct {
	name   string
	reason string
	before int // if it is not zero, the test runs from this minor version of Kubernetes on
	since  int // if it is not zero, the test runs on the minor versions before this one
}

const (
	needsCluster   = "needs the scheduler, controllers and nodes of the embedded server"
	needsSnapshots = "needs the snapshots of the embedded server"
	needsCollector = "needs the garbage collector of the embedded server"
	needsDeletion  = "needs the namespace controller of the embedded server"
	needsCount     = "needs status.terminatingReplicas"

	behaviour = "TestBehaviour/ours/cases/"
)

// suites are the packages that need settings, the slowest first. All others in test/integration run in full on every release.
var suites = []suite{
	{dir: "bench/stock", omitted: []omission{
		{name: "TestCurrentEtcd", reason: "needs a server that streams lists", before: streamsLists},
		{name: "TestRestart/WatchList=false", reason: "this feature gate can no longer be turned off", since: 38},
	}},
	{dir: "integration/replicaset", oldestOnly: true, omitted: []omission{
		{name: "TestFaults", reason: needsSnapshots},
		{name: behaviour + "a_new_ReplicaSet_with_the_name_of_a_deleted_one", reason: needsCollector},
		{name: behaviour + "background_deletion_deletes_the_pods", reason: needsCollector},
		{name: behaviour + "deletion_with_orphans_leaves_the_pods_for_the_next_ReplicaSet", reason: needsCollector},
		{name: behaviour + "foreground_deletion_deletes_the_pods_first,_and_they_are_not_replaced", reason: needsCollector},
		{name: behaviour + "pods_can_be_moved_to_a_ReplicaSet_with_another_selector", reason: needsCollector},
		{name: behaviour + "a_terminating_namespace_causes_no_ReplicaFailure_condition", reason: needsDeletion},
		{name: behaviour + "a_terminating_pod_is_replaced_at_once_and_counted_as_terminating", reason: needsCount, before: 35},
		{name: behaviour + "pods_with_finalizers_are_counted_as_terminating", reason: needsCount, before: 35},
		{name: behaviour + "refused_deletions_are_reported_and_retried", reason: "needs ValidatingAdmissionPolicy", before: 30},
	}},
	{dir: "integration/cache", omitted: []omission{
		{name: "TestTerminatingNamespace", reason: needsDeletion},
	}},
	{dir: "integration/keep", omitted: []omission{
		{name: "TestOldChildViolatesAPolicy", reason: "needs ValidatingAdmissionPolicy", before: 30},
	}},
	{dir: "integration/database", oldestOnly: true, omitted: []omission{
		{name: "TestFaults", reason: needsSnapshots},
		{name: "TestLifeOfADatabase", reason: needsCluster},
		{name: "TestDataOutlivesAnApplicationOfArgoCD", reason: needsCluster},
		{name: "TestRollbackRunsNoMigration", reason: needsCluster},
		{name: "TestBrokenServerPodIsReplaced", reason: needsCluster},
		{name: "TestFailedMigrationHoldsBackTheApplication", reason: needsCluster},
	}},
	{dir: "integration/hosted", oldestOnly: true, omitted: []omission{
		{name: "TestFaults", reason: needsSnapshots},
		{name: "TestNamespaceIsDeleted", reason: needsDeletion},
		{name: "TestRetainedDatabaseComesBack", reason: needsCollector},
	}},
	{dir: "integration/patterns", oldestOnly: true, omitted: []omission{
		{name: "TestFaults", reason: needsSnapshots},
		{name: "TestExploreAcceptsATerminalErrorWithATimer", reason: needsSnapshots},
		{name: "TestDeletedJobRunsAgainOnlyAfterItsPod", reason: needsCluster},
		{name: "TestChildrenInAnotherCluster", reason: needsCluster},
		{name: "TestDeletedJobsDoNotRunAgain", reason: needsCluster},
		{name: "TestOnlyOwnFinishedJobsArePruned", reason: needsCluster},
		{name: "TestFailedJobKeepsTheTimer", reason: needsCluster},
		{name: "TestAtMostOnePodIsDown", reason: needsCluster},
		{name: "TestNoStepIsRepeatedAfterAStop", reason: needsCluster},
		{name: "TestFailedRestartStaysFailed", reason: needsCluster},
		{name: "TestRestartWaitsForTheOtherPods", reason: needsCluster},
		{name: "TestFailedJobFailsTheRestart", reason: needsCluster},
		{name: "TestFailedBackupStaysFailedWithoutItsJob", reason: needsCluster},
		{name: "TestJobOfARestartHasADeadlineAndNoTTL", reason: needsCluster},
	}},
	{dir: "integration/manager", oldestOnly: true},
	{dir: "integration/examples", oldestOnly: true, omitted: []omission{
		{name: "TestReplicaSetInACluster", reason: needsCluster},
		{name: "TestReplicaSetRefusesARival", reason: needsCluster},
	}},
	{dir: "integration/tenants", oldestOnly: true},
	{dir: "integration/controller", oldestOnly: true},
	{dir: "integration/tracking", oldestOnly: true},
	{dir: "integration/webhook", oldestOnly: true},
}

// omittedSuites are the packages that do not run although they start a server or are in test/integration.
var omittedSuites = []omission{
	{name: "integration/cluster", reason: needsCluster},
	{name: "integration/situations", reason: needsCluster},
	{name: "integration/conformance", reason: "compares with responses that were recorded on the embedded server's version of Kubernetes"},
	{name: "integration/debugpage", reason: "needs no API server"},
	{name: "envtest", reason: "tests how the embedded server is built and started"},
	{name: "fault", reason: needsSnapshots},
}

// omissions returns the tests that do not run on a version.
func (s suite) omissions(minor int) []omission {
	return slices.DeleteFunc(slices.Clone(s.omitted), func(o omission) bool {
		return o.before != 0 && minor >= o.before || minor < o.since
	})
}

// allSuites returns the listed suites, and one for each other folder in test/integration that is not omitted. The tests are below
// the folder test.
func allSuites(test fs.FS) ([]suite, error) {
	files, err := fs.Glob(test, "integration/*/*_test.go")
	all := slices.Clone(suites)
	for _, file := range files {
		dir := path.Dir(file)
		listed := slices.ContainsFunc(all, func(s suite) bool { return s.dir == dir })
		if !listed && !slices.ContainsFunc(omittedSuites, func(o omission) bool { return o.name == dir }) {
			all = append(all, suite{dir: dir})
		}
	}
	return all, err
}

// selectSuites returns the suites in folders such as ./test/integration/cache, or all of them if there is none. A suite that is named
// runs on every release, and ./test/... names all.
func selectSuites(test fs.FS, folders []string) ([]suite, error) {
	all, err := allSuites(test)
	if err != nil || len(folders) == 0 {
		return all, err
	}
	var known []string
	for i, s := range all {
		all[i].oldestOnly = false
		known = append(known, "./test/"+s.dir)
	}
	var selected []suite
	for _, folder := range folders {
		name := "./" + path.Clean(folder)
		if name == "./test/..." {
			return all, nil
		}
		// The folders of test/integration were once in test, and those names keep working.
		i := slices.IndexFunc(known, func(k string) bool { return name == k || name == strings.Replace(k, "/integration/", "/", 1) })
		if i < 0 {
			return nil, fmt.Errorf("%s has no tests for a stock server: choose one of %s", folder, strings.Join(known, ", "))
		}
		selected = append(selected, all[i])
	}
	return selected, nil
}

// runsOn returns those of the releases on which the suite runs.
func (s suite) runsOn(releases []release) []release {
	if !s.oldestOnly {
		return releases
	}
	return []release{slices.MinFunc(releases, func(a, b release) int { return a.minor - b.minor })}
}
