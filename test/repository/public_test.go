// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"go/build"
	"io/fs"
	"maps"
	"os"
	"slices"
	"testing"
)

// upstreamPackages are the public packages that exist because controller-runtime has them.
var upstreamPackages = []string{
	".", "cache", "cache/cacheapi", "cache/informertest",
	"client", "client/apiutil", "client/config", "client/conversion", "client/fake",
	"client/interceptor", "client/log", "client/log/zap", "client/scheme",
	"cluster", "cluster/recorder",
	"controller", "controller/builder", "controller/controllertest", "controller/controllerutil",
	"controller/event", "controller/finalizer", "controller/handler", "controller/predicate",
	"controller/priorityqueue", "controller/reconcile", "controller/source",
	"manager", "manager/config", "manager/healthz", "manager/leaderelection",
	"manager/leaderelection/fake", "manager/metrics", "manager/metrics/filters",
	"manager/metrics/server", "manager/signals",
	"test/envtest", "test/envtest/komega",
	"webhook", "webhook/admission", "webhook/admission/metrics", "webhook/authentication",
	"webhook/certwatcher", "webhook/certwatcher/metrics",
	"webhook/conversion", "webhook/conversion/metrics",
}

// ownPackages are the other public packages, with the reason why users may import each.
var ownPackages = map[string]string{
	"client/servertest":                   "an API server in memory, for unit tests and examples",
	"controller/external":                 "the reconciler for kinds that stand for an external resource",
	"controller/keep":                     "children, status, finalizers and external resources",
	"manager/debugpage":                   "programs mount the page on a server of their own",
	"manager/leaderelection/resourcelock": "client-go's locks, which would make every other program larger",
	"manager/shards":                      "several active replicas",
	"webhook/certs":                       "a certificate without cert-manager",
	"webhook/local":                       "webhooks on the developer's machine",
	"test/apiserver/program":              "the command line of the embedded API server, for a binary of one's own",
	"test/apiserver/server":               "the embedded API server in a test's own process",
	"test/apiserver/controllers":          "the names of the controllers that the options of the server take",
	"test/apiserver/storage/file":         "the modes and the stored format of the server's data",
	"test/envtest/program":                "finds or builds the server's binary",
	"test/fault":                          "fault injection",
	"test/operatortest":                   "the tests of a project",
}

// nonLibraryDirs are the directories that no user imports from. compat is generated from
// controller-runtime's list of packages.
var nonLibraryDirs = []string{
	"cmd", "compat", "examples", "test/apiparity", "test/bench", "test/integration", "test/release",
}

// No package may become public by accident. The importable
// packages of the repository must be exactly those listed above.
func TestPublicPackages(t *testing.T) {
	var found []string
	err := fs.WalkDir(os.DirFS("."), ".", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		hidden := dir != "." && entry.Name()[0] == '.'
		notImportable := slices.Contains([]string{"internal", "testdata", "bin"}, entry.Name())
		if hidden || notImportable || slices.Contains(nonLibraryDirs, dir) {
			return fs.SkipDir
		}

		p, _ := build.ImportDir(dir, 0) // a directory without Go files is an error, and has no GoFiles
		if len(p.GoFiles) > 0 && !p.IsCommand() {
			found = append(found, dir)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	listed := maps.Clone(ownPackages)
	for _, dir := range upstreamPackages {
		listed[dir] = "controller-runtime has it"
	}
	compareWithList(t, "public package", found, listed)
}
