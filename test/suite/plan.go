// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// onWherry builds the bench module with Wherry instead of controller-runtime. The Makefile writes the file.
var onWherry = []string{"-mod=mod", "-modfile=../../bin/ours.mod"}

// shortPlan is what make test runs: the most important tests of each module.
//
// It leaves out the race detector, which would compile client-go again, and examples/tracing, which needs more modules. The tests of
// the API server program are not included: linking them takes a minute, and the integration tests use the program too.
var shortPlan = []step{
	{name: "Root module", dir: ".", packages: everything},
	{name: "Integration tests", dir: "test", flags: waiting, packages: append([]string{"./envtest"}, everything...)}, // the slowest first
	{name: "Storage of the API server", dir: "test/apiserver", packages: []string{"./storage/...", "./facade", "./identity", "./nodes", "./private"}},
	{name: "First operator of the README", dir: "examples/greeter", packages: everything},
	{name: "Scaffold of an operator", dir: "examples/operator", packages: everything},
	{name: "Behaviour cases", dir: "test/bench", flags: onWherry, packages: []string{"./behaviour"}},
	{name: "Import paths of controller-runtime", dir: "compat", packages: everything},
	{name: "Exported API", dir: "test/apiparity", packages: []string{"."}},
	{name: "The wherry command", dir: "cmd/wherry", packages: everything},
	{name: "Releases", dir: "test/release", packages: everything},
}

// longPlan is what make test-long runs, and CI after make test: the packages that shortPlan lacks, and those to which the long form
// or the race detector adds something.
var longPlan = []step{
	{name: "Released API", dir: "test/apiparity", packages: []string{"./released"}},
	{name: "Root module, with the race detector", dir: ".", flags: []string{"-race"},
		packages: []string{"./cache/...", "./client/...", "./cluster/...", "./controller/...", "./examples/...", "./manager/...", "./webhook/..."}},
	{name: "Integration tests, with the race detector", dir: "test", flags: append(waiting, "-race"),
		packages: []string{"./fault", "./replicaset", "./manager", "./cache", "./controller", "./debugpage", "./webhook"}}, // the slowest first
	{name: "API server, and the long form of its storage", dir: "test/apiserver", flags: []string{noSimulation}, packages: []string{"./program", "./storage/file"}},
	{name: "Storage, with the race detector", dir: "test/apiserver", flags: []string{"-race", "-short", noSimulation}, packages: []string{"./storage/file"}},
	{name: "Tracing with OpenTelemetry", dir: "examples/tracing", packages: everything},
	{name: "First operator of the README, with every fault", dir: "examples/greeter", flags: onlyFaults, packages: everything},
	{name: "Scaffold of an operator, with every fault", dir: "examples/operator", flags: onlyFaults, packages: everything},
	{name: "Behaviour cases, on controller-runtime, and both libraries side by side", dir: "test/bench", flags: waiting, packages: everything},
	{name: "Releases", dir: "test/release", packages: everything},
}

// fullPlan is what make test-all runs. Packages that link Kubernetes itself are not built with the race detector.
var fullPlan = []step{
	{name: "Root module", dir: ".", flags: []string{"-race"}, packages: everything},
	{name: "Integration tests", dir: "test", flags: append(waiting, "-race"), packages: append([]string{"./fault"}, everything...)}, // the slowest first
	{name: "API server", dir: "test/apiserver", packages: []string{".", "./controllers", "./facade", "./identity", "./nodes", "./private", "./program", "./server"}},
	{name: "Storage of the API server", dir: "test/apiserver", flags: []string{"-race"}, packages: []string{"./storage/..."}},
	{name: "First operator of the README", dir: "examples/greeter", packages: everything},
	{name: "Tracing with OpenTelemetry", dir: "examples/tracing", packages: everything},
	{name: "Scaffold of an operator", dir: "examples/operator", packages: everything},
	{name: "Behaviour cases, on controller-runtime, and both libraries side by side", dir: "test/bench", packages: everything},
	{name: "Behaviour cases, on Wherry", dir: "test/bench", flags: onWherry, packages: []string{"./behaviour"}},
	{name: "Import paths of controller-runtime", dir: "compat", packages: everything},
	{name: "Exported API", dir: "test/apiparity", packages: everything},
	{name: "The wherry command", dir: "cmd/wherry", packages: everything},
	{name: "Releases", dir: "test/release", packages: everything},
}

// waiting runs the tests of more packages in parallel than there are processors, because they often wait for servers.
var waiting = []string{"-p=4"}

// onlyFaults selects the one test of an example that has a long form.
var onlyFaults = []string{"-run=^TestFaults$"}

// noSimulation leaves out a test that does the same in each run. make soak runs it with new seeds.
const noSimulation = "-skip=^TestSimulatedCrashes$"

// everything matches all packages of a module.
var everything = []string{"./..."}

// covers reports whether the step tests the package in a folder, relative to the root of the repository.
func (s step) covers(folder string) bool {
	return slices.ContainsFunc(s.packages, func(pattern string) bool {
		below, all := strings.CutSuffix(pattern, "/...")
		tested := path.Join(s.dir, below)
		return folder == tested || all && (tested == "." || strings.HasPrefix(folder, tested+"/"))
	})
}

// selectSteps returns the steps that test the packages in these folders, relative to the root of the repository, such as ./cache or
// ./client/...
func selectSteps(plan []step, root string, patterns []string) ([]step, error) {
	var selected []step
	for _, pattern := range patterns {
		folder, all := strings.CutSuffix(path.Clean(filepath.ToSlash(pattern)), "/...")
		module, err := moduleFolder(root, folder)
		if err != nil {
			return nil, err
		}
		ofModule := func(s step) bool { return s.dir == module }
		i := slices.IndexFunc(plan, func(s step) bool { return ofModule(s) && s.covers(folder) })
		if i < 0 {
			i = slices.IndexFunc(plan, ofModule)
		}
		if i < 0 {
			return nil, fmt.Errorf("%s: no step of the suite tests its module", pattern)
		}
		s := plan[i]
		s.packages = []string{"./" + strings.TrimPrefix(strings.TrimPrefix(folder, module), "/")}
		if all {
			s.packages[0] += "/..."
		}
		selected = append(selected, s)
	}
	return selected, nil
}

// moduleFolder returns the folder of the module that contains a package.
func moduleFolder(root, folder string) (string, error) {
	if !fs.ValidPath(folder) {
		return "", fmt.Errorf("%s is not a folder of this repository: use one such as ./cache", folder)
	}
	if _, err := os.Stat(filepath.Join(root, folder)); err != nil {
		return "", err
	}
	for dir := folder; ; dir = path.Dir(dir) {
		_, err := os.Stat(filepath.Join(root, dir, "go.mod"))
		if err == nil || !errors.Is(err, fs.ErrNotExist) {
			return dir, err
		}
	}
}
