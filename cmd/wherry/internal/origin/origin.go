// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package origin determines where a project gets Wherry from, either a module version or a local
// checkout, and writes that into the project's go.mod.
package origin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

const (
	// Number is the release that this source belongs to or, between releases, the next one. It must
	// match the changelog's top heading and the README.
	Number = "0.28.0"
	// Root is the path of Wherry's root module.
	Root = "github.com/wherry-dev/wherry"
	// Test is the path of the module that contains envtest.
	Test = Root + "/test"
	// ControllerRuntime is the path of the module that Wherry's compat module replaces.
	ControllerRuntime = "sigs.k8s.io/controller-runtime"
	// API is the controller-runtime version whose API Wherry implements.
	API = "v0.25.3"
)

// An Origin identifies where Wherry comes from. Exactly one field is set.
type Origin struct {
	// Version is a release, or the pseudo-version of a commit.
	Version string
	// Checkout is the absolute path of a working tree.
	Checkout string
}

// Find returns the checkout or the version that this program was built from.
func Find() (Origin, error) {
	// Check whether this source file is part of a checkout. The module cache cannot be mistaken for
	// one, because it stores the compat module in a directory named compat@version.
	_, file, _, _ := runtime.Caller(0)
	checkout := filepath.Join(file, "../../../../..")
	if _, err := os.Stat(filepath.Join(checkout, "compat", "go.mod")); err == nil && filepath.IsAbs(checkout) {
		checkout, err := filepath.EvalSymlinks(checkout)
		return Origin{Checkout: checkout}, err
	}

	// A version with build metadata, such as +dirty, cannot be downloaded.
	if info, ok := debug.ReadBuildInfo(); ok && semver.IsValid(info.Main.Version) && semver.Build(info.Main.Version) == "" {
		return Origin{Version: info.Main.Version}, nil
	}
	return Origin{}, errors.New("this binary has no version, and the checkout that it was built from was not found: " +
		"run go install in your clone's cmd/wherry directory, with GOWORK=off")
}

// String returns the version, or "from" followed by the checkout's path.
func (o Origin) String() string { return cmp.Or(o.Version, "from "+o.Checkout) }

// IsRelease reports whether o is a release, rather than a checkout or an untagged commit.
func (o Origin) IsRelease() bool { return o.Version != "" && !module.IsPseudoVersion(o.Version) }

// Same reports whether o and other refer to the same source. Unlike ==, it treats the different
// pseudo-versions of one commit as equal.
func (o Origin) Same(other Origin) bool {
	return o.Checkout == other.Checkout && o.module(".") == other.module(".")
}

// Dir returns the directory that holds one of Wherry's modules, downloading the module if
// necessary. subdir is the module's path within the repository, such as "examples/operator". The
// caller must not modify the files.
func (o Origin) Dir(ctx context.Context, subdir string) (string, error) {
	if o.Checkout != "" {
		return filepath.Join(o.Checkout, subdir), nil
	}

	// Run in os.TempDir, where the go command ignores any go.mod, so no project affects the result.
	out, err := tool.Run(ctx, os.TempDir(), "go", "mod", "download", "-json", o.module(subdir).String())
	var result struct{ Dir, Error string }
	decodeErr := json.Unmarshal([]byte(out), &result)
	if result.Error != "" {
		return "", fmt.Errorf("download %s", result.Error)
	}
	return result.Dir, cmp.Or(err, decodeErr)
}

// module returns the path and version of the module in a subdirectory of the repository.
func (o Origin) module(subdir string) module.Version {
	m := module.Version{Path: path.Join(Root, subdir), Version: o.Version}
	if revision, err := module.PseudoVersionRev(o.Version); err == nil {
		// A pseudo-version is based on an earlier tag of its module, which Wherry's other modules
		// may lack. Use the v0.0.0 form, which needs no tag and so is valid for all of them.
		commitTime, _ := module.PseudoVersionTime(o.Version) // validated by the go command
		m.Version = module.PseudoVersion("v0", "", commitTime, revision)
	} else if subdir == "compat" {
		m.Version = compatVersion(o.Version)
	}
	return m
}

// compatVersion returns the version of the compat module that belongs to a Wherry release, as
// tagged by "make release". The compat module stands in for controller-runtime, and uses its major
// and minor version numbers. The patch number encodes Wherry's release with two digits per part, so
// v0.1.0 becomes v0.25.100.
func compatVersion(release string) string {
	prerelease, patch := semver.Prerelease(release), 0
	for part := range strings.SplitSeq(strings.TrimSuffix(strings.TrimPrefix(release, "v"), prerelease), ".") {
		n, _ := strconv.Atoi(part) // only digits, because the version is valid
		patch = patch*100 + n
	}
	return fmt.Sprintf("%s.%d%s", semver.MajorMinor(API), patch, prerelease)
}
