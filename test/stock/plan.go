// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
)

// suite is a package with tests.
type suite struct {
	dir     string // relative to the folder test
	omitted []omission
	ports   *sync.Mutex // is held while a suite with fixed ports runs; nil for the others
}

// omission is a suite, test or subtest that cannot run on a stock server.
type omission struct {
	name   string
	reason string
	before int // if it is not zero, the test runs from this minor version of Kubernetes on
}

const (
	needsCluster   = "needs the scheduler, controllers and nodes of the embedded server"
	needsSnapshots = "needs the snapshots of the embedded server"
	needsCollector = "needs the garbage collector of the embedded server"
	needsDeletion  = "needs the namespace controller of the embedded server"
	needsCount     = "needs status.terminatingReplicas"

	behaviour = "TestBehaviour/ours/cases/"
)

// suites are the packages that run, the slowest first.
var suites = []suite{
	{dir: "bench/stock", omitted: []omission{
		{name: "TestCurrentEtcd", reason: "needs a server that streams lists", before: streamsLists},
	}},
	{dir: "replicaset", omitted: []omission{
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
	{dir: "cache", omitted: []omission{
		{name: "TestTerminatingNamespace", reason: needsDeletion},
	}},
	{dir: "manager"},
	{dir: "examples", ports: &sync.Mutex{}, omitted: []omission{
		{name: "TestReplicaSetInACluster", reason: needsCluster},
		{name: "TestReplicaSetRefusesARival", reason: needsCluster},
	}},
	{dir: "tenants"},
	{dir: "webhook"},
	{dir: "controller"},
	{dir: "client"},
	{dir: "integration/keep"},
}

// omittedSuites are the other packages that start a server.
var omittedSuites = []omission{
	{name: "cluster", reason: needsCluster},
	{name: "conformance", reason: "compares with answers that were recorded on the embedded server's version of Kubernetes"},
	{name: "envtest", reason: "tests how the embedded server is built and started"},
	{name: "fault", reason: needsSnapshots},
}

// omissions returns the tests that do not run on a version.
func (s suite) omissions(minor int) []omission {
	return slices.DeleteFunc(slices.Clone(s.omitted), func(o omission) bool { return o.before != 0 && minor >= o.before })
}

// selectSuites returns the suites in folders such as ./test/cache, or all of them if there is none.
func selectSuites(folders []string) ([]suite, error) {
	if len(folders) == 0 {
		return suites, nil
	}
	var known []string
	for _, s := range suites {
		known = append(known, "./test/"+s.dir)
	}
	var selected []suite
	for _, folder := range folders {
		i := slices.Index(known, "./"+path.Clean(folder))
		if i < 0 {
			return nil, fmt.Errorf("%s has no tests for a stock server: name one of %s", folder, strings.Join(known, ", "))
		}
		selected = append(selected, suites[i])
	}
	return selected, nil
}
