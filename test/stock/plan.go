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

// A suite is a package whose tests run against stock (unmodified) kube-apiserver binaries.
type suite struct {
	dir     string // relative to the folder test
	omitted []omission
	// oldestOnly saves time by running the suite only on the oldest Kubernetes version. Set it if
	// other suites already send the same requests to every version, or if the protocol is the same in
	// all of them. Both ends of the supported range remain covered, because the suite also runs on the
	// embedded server, which is the newest version.
	oldestOnly bool
	// runsTools says that the tests run kubectl and helm, which makes them too slow for -short. They run
	// without that flag, and with the kubectl of the server's version.
	runsTools bool
}

// name returns the suite's folder relative to the root of the repository.
func (s suite) name() string { return path.Join("test", s.dir) }

// omission is a suite, test or subtest that cannot run on a stock server, that is, on an
// unmodified kube-apiserver without the controllers and nodes of Wherry's embedded server.
type omission struct {
	name   string
	reason string
	before int // if set, omit the test only before this minor version of Kubernetes
	since  int // if set, omit the test only from this minor version on
}

// Common reasons for omissions.
const (
	needsCluster             = "needs the scheduler, controllers and nodes of the embedded server"
	needsSnapshots           = "needs the snapshots of the embedded server"
	needsCollector           = "needs the garbage collector of the embedded server"
	needsNamespaceController = "needs the namespace controller of the embedded server"
	needsTerminatingReplicas = "needs status.terminatingReplicas"
	needsEmbeddedServer      = "always starts the embedded server"

	// storageCommand is the package behind wherry migrate-storage. Its tests do not use envtest, but
	// start the programs in the directory that envFolders names.
	storageCommand = "../cmd/wherry/internal/storage"

	// behaviour is the prefix of the ReplicaSet example's subtests.
	behaviour = "TestBehaviour/ours/cases/"
)

// suites lists the packages that need special settings, slowest first. All other packages in
// test/integration run in full on every release.
var suites = []suite{
	{dir: "integration/ship", runsTools: true},
	{dir: "bench/stock", omitted: []omission{
		{name: "TestCurrentEtcd", reason: "needs a server that streams lists", before: streamingListsMinor},
		{name: "TestRestart/WatchList=false", reason: "this feature gate can no longer be turned off", since: 38},
	}},
	{dir: "integration/replicaset", oldestOnly: true, omitted: []omission{
		{name: "TestFaults", reason: needsSnapshots},
		{name: behaviour + "a_new_ReplicaSet_with_the_name_of_a_deleted_one", reason: needsCollector},
		{name: behaviour + "background_deletion_deletes_the_pods", reason: needsCollector},
		{name: behaviour + "deletion_with_orphans_leaves_the_pods_for_the_next_ReplicaSet", reason: needsCollector},
		{name: behaviour + "foreground_deletion_deletes_the_pods_first,_and_they_are_not_replaced", reason: needsCollector},
		{name: behaviour + "pods_can_be_moved_to_a_ReplicaSet_with_another_selector", reason: needsCollector},
		{name: behaviour + "a_terminating_namespace_causes_no_ReplicaFailure_condition", reason: needsNamespaceController},
		{
			name:   behaviour + "a_terminating_pod_is_replaced_at_once_and_counted_as_terminating",
			reason: needsTerminatingReplicas, before: 35,
		},
		{
			name:   behaviour + "pods_with_finalizers_are_counted_as_terminating",
			reason: needsTerminatingReplicas, before: 35,
		},
		{
			name:   behaviour + "refused_deletions_are_reported_and_retried",
			reason: "needs ValidatingAdmissionPolicy", before: 30,
		},
	}},
	{dir: "integration/cache", omitted: []omission{
		{name: "TestTerminatingNamespace", reason: needsNamespaceController},
	}},
	{dir: "integration/client", omitted: []omission{
		{name: "TestFakeDeleteAllOfAcceptsTheServersFields/Service", reason: "needs the field selectors of Services", before: 31},
	}},
	{dir: "integration/keep", omitted: []omission{
		{name: "TestOldChildViolatesAPolicy", reason: "needs ValidatingAdmissionPolicy", before: 30},
		{name: "TestReplaceChangesThePodManagementPolicy", reason: needsCollector},
		{name: "TestConfigMapSurvivesTheReplacementOfAStatefulSet", reason: needsCollector},
		{name: "TestOwnChangeOfAStartedJobIsNoticed", reason: needsCollector},
		{name: "TestSmallerRaiseAfterASizeWasSetBack", reason: needsCollector},
		{name: "TestStatefulSetIsSetBackToTheSizeOfItsVolumes", reason: needsCollector},
	}},
	{dir: "integration/database", oldestOnly: true, omitted: []omission{
		{name: "TestFaults", reason: needsSnapshots},
		{name: "TestLifeOfADatabase", reason: needsCluster},
		{name: "TestDataOutlivesAnApplicationOfArgoCD", reason: needsCluster},
		{name: "TestRollbackRunsNoMigration", reason: needsCluster},
		{name: "TestBrokenServerPodIsReplaced", reason: needsCluster},
		{name: "TestFailedMigrationHoldsBackTheApplication", reason: needsCluster},
		{name: "TestNightlyJobIsNeitherAwaitedNorDeleted", reason: needsCluster},
		{name: "TestJobsOfOthersStartNoReconcile", reason: needsCluster},
		{name: "TestRunningMigrationIsAwaited", reason: needsCluster},
		{name: "TestRestoredMigrationIsAwaited", reason: needsCluster},
		{name: "TestUnlabelledMigrationDoesNotRunAgain", reason: needsCluster},
		{name: "TestRunningMigrationWithoutLabelIsAwaited", reason: needsCluster},
	}},
	{dir: "integration/hosted", oldestOnly: true, omitted: []omission{
		{name: "TestFaults", reason: needsSnapshots},
		{name: "TestFaultsWithASharedSecret", reason: needsSnapshots},
		{name: "TestFaultsWithoutHTTP", reason: needsSnapshots},
		{name: "TestNamespaceIsDeleted", reason: needsNamespaceController},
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
		{name: "TestInstanceAccountAndNamespaceAreDeletedInEveryOrder", reason: needsCluster},
		{name: "TestAdviceFinishesTheDeletionOfAnAccount", reason: needsCluster},
		{name: "TestAccountOfATerminatingInstanceIsDroppedIfPossible", reason: needsCluster},
		{name: "TestAccountThatWasNeverCreatedIsDeletedWithoutItsServer", reason: needsCluster},
		{name: "TestRestoredAccountWaitsForItsServer", reason: needsCluster},
		{name: "TestAccountOfSomebodyElseIsLeftAlone", reason: needsCluster},
		{name: "TestAccountOutlivesItsInstance", reason: needsCluster},
		{name: "TestAccountHasThePasswordOfItsSecret", reason: needsCluster},
		{name: "TestAccountIsRecreatedOnANewVolume", reason: needsCluster},
		{name: "TestBroker", reason: needsCluster},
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
	{dir: "bench/objects", oldestOnly: true},
	{dir: storageCommand, oldestOnly: true, omitted: []omission{
		{name: "TestWithMigrator", reason: needsEmbeddedServer},
		{name: "TestWithoutMigrator", reason: needsEmbeddedServer},
	}},
}

// omittedSuites lists the packages that are skipped even though they start a server or are in
// test/integration.
var omittedSuites = []omission{
	{name: "integration/cluster", reason: needsCluster},
	{name: "integration/situations", reason: needsCluster},
	{
		name:   "integration/conformance",
		reason: "compares with responses that were recorded on the embedded server's version of Kubernetes",
	},
	{name: "integration/debugpage", reason: "needs the simulated cluster, or no API server"},
	{name: "envtest", reason: "tests how the embedded server is built and started"},
	{name: "fault", reason: needsSnapshots},
}

// omissions returns the suite's tests that must be skipped on Kubernetes 1.minor.
func (s suite) omissions(minor int) []omission {
	return slices.DeleteFunc(slices.Clone(s.omitted), func(o omission) bool {
		newEnough := o.before != 0 && minor >= o.before
		oldEnough := minor < o.since
		return newEnough || oldEnough
	})
}

// allSuites returns the listed suites, and one for each other package in test/integration that is
// not omitted. testDir is the repository's directory "test".
func allSuites(testDir fs.FS) ([]suite, error) {
	files, err := fs.Glob(testDir, "integration/*/*_test.go")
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

// selectSuites returns the suites in folders such as ./test/integration/cache, or all suites if
// folders is empty. An explicitly named suite runs on every release, and ./test/... names them all.
func selectSuites(testDir fs.FS, folders []string) ([]suite, error) {
	all, err := allSuites(testDir)
	if err != nil || len(folders) == 0 {
		return all, err
	}

	var known []string
	for i, s := range all {
		all[i].oldestOnly = false
		known = append(known, "./"+s.name())
	}

	var selected []suite
	for _, folder := range folders {
		name := "./" + path.Clean(folder)
		if name == "./test/..." {
			return all, nil
		}
		// Accept ./test/cache as an alias of ./test/integration/cache.
		i := slices.IndexFunc(known, func(k string) bool {
			return name == k || name == strings.Replace(k, "/integration/", "/", 1)
		})
		if i < 0 {
			return nil, fmt.Errorf("%s has no tests for a stock server: choose one of %s",
				folder, strings.Join(known, ", "))
		}
		selected = append(selected, all[i])
	}
	return selected, nil
}

// runsOn returns the releases that the suite runs on.
func (s suite) runsOn(releases []release) []release {
	if !s.oldestOnly {
		return releases
	}
	return []release{slices.MinFunc(releases, func(a, b release) int { return a.minor - b.minor })}
}
