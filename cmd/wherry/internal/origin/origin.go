// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package origin says which Wherry a project gets, a version or a checkout, and writes that into its go.mod.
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
	// Number is the release that this source belongs to, or leads to. The changelog's top heading and the README have it too.
	Number = "0.13.0"
	// Root is the path of Wherry's root module.
	Root = "github.com/wherry-dev/wherry"
	// Test is the path of the module with envtest.
	Test = Root + "/test"
	// ControllerRuntime is the path of the module that compat replaces.
	ControllerRuntime = "sigs.k8s.io/controller-runtime"
	// API is the version of controller-runtime whose API Wherry has.
	API = "v0.25.3"
	// PinCommand makes the project in the current folder use the latest version instead of a checkout.
	// It names the version, because a checkout of main is newer, and upgrade does not go down unasked.
	PinCommand = "go run " + Root + "/cmd/wherry@latest upgrade latest"
)

// Origin is where Wherry comes from. Exactly one field is set.
type Origin struct {
	// Version is a release, or the pseudo-version of a commit.
	Version string
	// Checkout is the absolute path of a working tree.
	Checkout string
}

// Find returns what this program was built from.
func Find() (Origin, error) {
	_, file, _, _ := runtime.Caller(0)
	checkout := filepath.Join(file, "../../../../..")
	// The module cache has no folder without a version in its name.
	if _, err := os.Stat(filepath.Join(checkout, "compat", "go.mod")); err == nil && filepath.IsAbs(checkout) {
		checkout, err := filepath.EvalSymlinks(checkout)
		return Origin{Checkout: checkout}, err
	}
	if info, ok := debug.ReadBuildInfo(); ok && semver.IsValid(info.Main.Version) && semver.Build(info.Main.Version) == "" {
		return Origin{Version: info.Main.Version}, nil
	}
	return Origin{}, errors.New("this program has no version, and the checkout that it was built from is not found: run go install " + Root + "/cmd/wherry@latest")
}

// String returns the version, or names the checkout.
func (o Origin) String() string { return cmp.Or(o.Version, "from "+o.Checkout) }

// IsRelease reports whether this is neither a checkout nor an untagged commit.
func (o Origin) IsRelease() bool { return o.Version != "" && !module.IsPseudoVersion(o.Version) }

// Same reports whether both are one Wherry. A commit has several pseudo-versions.
func (o Origin) Same(other Origin) bool {
	return o.Checkout == other.Checkout && o.module(".") == other.module(".")
}

// Dir returns the files, for reading only, of the module in a folder of the repository, such as "examples/operator". It downloads
// them if need be.
func (o Origin) Dir(ctx context.Context, folder string) (string, error) {
	if o.Checkout != "" {
		return filepath.Join(o.Checkout, folder), nil
	}
	// The go command ignores a go.mod in this folder, so no project has a say.
	out, err := tool.Run(ctx, os.TempDir(), "go", "mod", "download", "-json", o.module(folder).String())
	var answer struct{ Dir, Error string }
	unreadable := json.Unmarshal([]byte(out), &answer)
	if answer.Error != "" {
		return "", fmt.Errorf("download %s", answer.Error)
	}
	return answer.Dir, cmp.Or(err, unreadable)
}

// module returns the path and version of the module in a folder of the repository.
func (o Origin) module(folder string) module.Version {
	m := module.Version{Path: path.Join(Root, folder), Version: o.Version}
	if revision, err := module.PseudoVersionRev(o.Version); err == nil {
		// A pseudo-version begins with an earlier tag of its module, which the others may lack. That without a tag is always valid.
		when, _ := module.PseudoVersionTime(o.Version) // the go command has checked it
		m.Version = module.PseudoVersion("v0", "", when, revision)
	} else if folder == "compat" {
		m.Version = compatVersion(o.Version)
	}
	return m
}

// compatVersion returns the version that make release gives to compat: v0.1.0 has v0.25.100.
func compatVersion(release string) string {
	prerelease, patch := semver.Prerelease(release), 0
	for part := range strings.SplitSeq(strings.TrimSuffix(strings.TrimPrefix(release, "v"), prerelease), ".") {
		n, _ := strconv.Atoi(part) // only digits, because the version is valid
		patch = patch*100 + n
	}
	return fmt.Sprintf("%s.%d%s", semver.MajorMinor(API), patch, prerelease)
}
