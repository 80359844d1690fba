// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"
)

// module is a Go module that is released.
type module struct {
	// folder is its folder in the repository, with slashes.
	folder string
	// path is its module path.
	path string
	// dropIn is true for the replacement of controller-runtime, whose versions follow that project.
	dropIn bool
}

// root is the path of the root module.
const root = "github.com/wherry-dev/wherry"

// modules are the released modules. Each one is after those that it requires, because it contains their checksums.
var modules = []module{
	{folder: ".", path: root},
	{folder: "test", path: root + "/test"},
	{folder: "test/apiserver", path: root + "/test/apiserver"},
	{folder: "compat", path: root + "/compat", dropIn: true},
	{folder: "examples/operator", path: root + "/examples/operator"},
	{folder: "cmd/wherry", path: root + "/cmd/wherry"},
}

// dropIn is the replacement of controller-runtime.
var dropIn = modules[3]

// upstreamPath is the path of controller-runtime.
const upstreamPath = "sigs.k8s.io/controller-runtime"

// checkVersion returns an error if a release version is invalid.
func checkVersion(v string) error {
	if !semver.IsValid(v) || semver.Canonical(v) != v {
		return fmt.Errorf("%q is not a version: use the top version of CHANGELOG.md, in the form vX.Y.Z", v)
	}
	return nil
}

// upstream is the minor version of controller-runtime with the same API.
const upstream = "v0.25"

// version returns the version of the module in the release v. The replacement of controller-runtime has its minor version and a
// patch number that is created from ours: v0.1.0 is v0.25.100. So newer releases have higher numbers, which are also higher than
// those of controller-runtime.
func (m module) version(v string) string {
	if !m.dropIn {
		return v
	}
	core, pre, _ := strings.Cut(strings.TrimPrefix(semver.Canonical(v), "v"), "-")
	patch := 0
	for part := range strings.SplitSeq(core, ".") {
		n, _ := strconv.Atoi(part) // only digits, because the version is valid
		patch = patch*100 + n
	}
	if pre != "" {
		pre = "-" + pre
	}
	return fmt.Sprintf("%s.%d%s", upstream, patch, pre)
}

// tag returns the git tag of the module in the release v.
func (m module) tag(v string) string {
	if m.folder == "." {
		return m.version(v)
	}
	return m.folder + "/" + m.version(v)
}
