// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"

	"github.com/wherry-dev/wherry/test/internal/stock"
)

// onStock lists the packages that make test-stock runs on unmodified kube-apiserver binaries, which
// lack the controllers and nodes of the embedded server. A single test that can't run there says so
// itself, with harness.Need or harness.NeedKubernetes.
var onStock = []group{
	{
		name: "they need the simulated cluster, or no API server", dir: "test", omitted: true,
		packages: []string{"./integration/cluster", "./integration/situations", "./integration/debugpage"},
	},
	{
		name: "it compares with responses of the embedded server's version", dir: "test", omitted: true,
		packages: []string{"./integration/conformance"},
	},

	// These have no short form, and each test starts a server of its own.
	{name: "Shipping targets", dir: "test", packages: []string{"./integration/ship"}, flags: []string{"-parallel=4"}},
	{name: "Integration tests", dir: "test", packages: []string{"./integration/..."}, flags: shortAndParallel},
	{name: "Both libraries side by side", dir: "test/bench", packages: []string{"./stock", "./objects"}, flags: shortAndParallel},
	{name: "wherry migrate-storage", dir: "cmd/wherry", packages: []string{"./internal/storage"}, flags: shortAndParallel},
}

// shortAndParallel suits tests that mostly wait for their server.
var shortAndParallel = []string{"-short", "-parallel=12"}

// onlyOnOldest lists the packages that a whole run tests only on the oldest stock server, to save
// time. Add a package if others already send the same requests to every version, or if the protocol
// is the same in all of them. Both ends of the supported range remain covered, because the embedded
// server is the newest version.
var onlyOnOldest = []string{
	"test/integration/controller", "test/integration/database", "test/integration/examples",
	"test/integration/hosted", "test/integration/manager", "test/integration/patterns",
	"test/integration/replicaset", "test/integration/tenants", "test/integration/tracking",
	"test/integration/webhook", "test/bench/objects", "cmd/wherry/internal/storage",
}

// onServers returns a copy of each job for each server. Unless the user has named the packages, those
// in onlyOnOldest get only the first server.
func onServers(jobs []*job, servers []stock.Server, named bool) []*job {
	var copies []*job
	for _, j := range jobs {
		for _, server := range servers {
			onServer := *j
			onServer.server = &server
			copies = append(copies, &onServer)
			if !named && slices.Contains(onlyOnOldest, j.packageDir) {
				break
			}
		}
	}
	return copies
}
