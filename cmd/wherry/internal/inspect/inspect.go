// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package inspect reads a project's Go files, scripts and Dockerfiles, and lists the lines that the
// user has to change to build it with Wherry. It never modifies files or runs programs.
package inspect

import (
	"fmt"
	"go/version"
	"io/fs"
	"iter"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// An Inspection lists what the user should change in a project, based on reading its files. It
// complements the compiler, which stops at the first packages with errors and does not look at
// scripts or Dockerfiles.
//
// A place is a source position of the form "file:line". Most edits and findings begin with one.
type Inspection struct {
	Edits         []string // advice for code that will not compile with Wherry
	Findings      []string // advice for things that compile, but need the user's attention
	ImportsWherry string   // the place of one direct import of Wherry, or "" if there is none
	BuildTags     []string // the tags, such as e2e, that add files to a build for this platform

	Imports map[string][]string // the places that import each third-party package, by import path

	usesEnvtest bool
	wrapsLock   bool // a file imports lockAdapter
	toolchains  []toolchain
	types       []Type
}

// A toolchain is a line in a script or Dockerfile that selects a minor version of Go, such as 1.25.
type toolchain struct{ place, minor string }

// Patterns for the lines of Makefiles, scripts, CI workflows and Dockerfiles.
var (
	// setsAssets matches a mention of KUBEBUILDER_ASSETS, or a setup-envtest call that prints it.
	setsAssets = regexp.MustCompile(`KUBEBUILDER_ASSETS|(?i:envtest).* (-p|--print)[ =]env\b`)
	// choosesGo matches "golang:1.25", "go-version: 1.25" and the like. The group is the version.
	choosesGo = regexp.MustCompile(`(?i)\b(?:golang:|go(?:lang)?[-_]version\s*[:?=]+[\s"'\[]*)(1\.\d+)`)
)

// stockServer is the advice for a project that points envtest at stock Kubernetes binaries.
const stockServer = "tests keep using kube-apiserver and etcd from that directory, if they exist. Otherwise they start Wherry's API server"

// Project reads the Go files, scripts and Dockerfiles below dir. Set fromCheckout if the project
// will use a local checkout of Wherry, which requires changes to its Dockerfiles. An unreadable
// file is reported as a finding, not as an error.
func Project(dir string, fromCheckout bool) (*Inspection, error) {
	in, files := &Inspection{Imports: map[string][]string{}}, os.DirFS(dir)
	if os.Getenv("KUBEBUILDER_ASSETS") != "" {
		in.Findings = append(in.Findings, "KUBEBUILDER_ASSETS is set in your environment: "+stockServer)
	}

	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		var text []byte
		switch {
		case err != nil: // reported below
		case d.IsDir() && name != "." && isForeignDir(files, name):
			return fs.SkipDir
		case !d.Type().IsRegular():
		case path.Ext(name) == ".go":
			text, err = fs.ReadFile(files, name)
			in.checkGoFile(name, text)
		case d.Name() == "Makefile" || slices.Contains([]string{".mk", ".sh", ".yml", ".yaml", ".envrc"}, path.Ext(name)):
			text, err = fs.ReadFile(files, name)
			in.reportFirstMatch(name, text, readsReplacement,
				"the controller-runtime version is read from go.mod, which now points to Wherry: "+
					"hard-code the version here, or remove what needs it, such as setup-envtest")
			in.reportFirstMatch(name, text, setsAssets.MatchString, "KUBEBUILDER_ASSETS: "+stockServer)
			in.addToolchains(name, text)
		case isDockerfile(d.Name()) && !isOfUnrelatedModule(files, name):
			text, err = fs.ReadFile(files, name)
			// The Go version of the image does not matter if it may download a newer one, or if it
			// never sees the project's go.mod.
			if !downloadsGo.Match(text) && !buildsOnlyOtherModules(name, text) {
				in.addToolchains(name, text)
			}
			if fromCheckout {
				in.checkDockerfile(files, name, text)
			}
		}

		if err != nil {
			in.Findings = append(in.Findings, name+": not checked: "+err.Error())
		}
		return nil
	})

	// If any file imports the resource lock adapter, drop the advice to use it. The lock may be
	// wrapped far from where the option is set, and the compiler rejects an unwrapped lock anyway.
	if in.wrapsLock {
		in.Findings = slices.DeleteFunc(in.Findings, func(finding string) bool {
			return strings.HasSuffix(finding, lockAdvice)
		})
	}
	return in, err
}

// EnvtestAdvice describes how Wherry's API server differs, or returns "" if the project does not
// use envtest.
func (in *Inspection) EnvtestAdvice() string {
	if !in.usesEnvtest {
		return ""
	}

	// WHERRY_WITHOUT_CONTROLLERS replaces the default list of disabled controllers, so the advice
	// has to name garbagecollector too, or that controller would start.
	return " Wherry's API server empties deleted namespaces, unlike the one in controller-runtime's envtest. " +
		"If a test fails because of that, run the tests with WHERRY_WITHOUT_CONTROLLERS=all.\n" +
		"It also creates the default ServiceAccount in each namespace. " +
		"If your tests create that account, run them with WHERRY_WITHOUT_CONTROLLERS=serviceaccount,garbagecollector.\n" +
		"That server may run a different version of Kubernetes than your tests used before. " +
		"To keep your version, set KUBEBUILDER_ASSETS to a directory with its kube-apiserver and etcd."
}

// isForeignDir reports whether Project should skip dir because it is not the project's own source:
// it is hidden, is ignored by the go command, holds binaries or dependencies, or is a checkout of
// Wherry.
func isForeignDir(files fs.FS, dir string) bool {
	name := path.Base(dir)
	mod, _ := fs.ReadFile(files, dir+"/go.mod") // most directories have none
	isHidden := name[0] == '.' && name != ".github"
	isIgnoredByGo := name[0] == '_' || name == "testdata"
	isToolOutput := slices.Contains([]string{"vendor", "bin", "node_modules"}, name)
	return isHidden || isIgnoredByGo || isToolOutput || modfile.ModulePath(mod) == origin.Root
}

func isDockerfile(baseName string) bool {
	return strings.Contains(baseName, "Dockerfile") || strings.Contains(baseName, "Containerfile")
}

// scriptLines yields the place and text of each line of a file, skipping # comments.
func scriptLines(name string, text []byte) iter.Seq2[string, string] {
	return func(yield func(place, line string) bool) {
		for i, line := range strings.Split(string(text), "\n") {
			if !strings.HasPrefix(strings.TrimSpace(line), "#") && !yield(fmt.Sprintf("%s:%d", name, i+1), line) {
				return
			}
		}
	}
}

// reportFirstMatch adds finding at the first line of the file that matches, if there is one.
func (in *Inspection) reportFirstMatch(name string, text []byte, matches func(string) bool, finding string) {
	for place, line := range scriptLines(name, text) {
		if matches(line) {
			in.Findings = append(in.Findings, place+": "+finding)
			return
		}
	}
}

func (in *Inspection) addToolchains(name string, text []byte) {
	for place, line := range scriptLines(name, text) {
		if m := choosesGo.FindStringSubmatch(line); m != nil {
			in.toolchains = append(in.toolchains, toolchain{place, m[1]})
		}
	}
}

// OldToolchains returns a finding for each place that selects an older Go than mod requires,
// because the official Go images do not download a newer toolchain.
func (in *Inspection) OldToolchains(mod *modfile.File) (found []string) {
	for _, t := range in.toolchains {
		if mod.Go != nil && version.Compare("go"+t.minor, version.Lang("go"+mod.Go.Version)) < 0 {
			found = append(found, fmt.Sprintf("%s: Go %s is too old for go.mod: use %s or later", t.place, t.minor, mod.Go.Version))
		}
	}
	return found
}

// readsReplacement reports whether a script line that looks up the controller-runtime version would
// find Wherry's version instead, because a migration adds a replace directive to go.mod.
//
// This affects lines that search the text of go.mod, and kubebuilder's gomodver Makefile function,
// which prefers the replacement. It also affects go list -m, unless the command prints .Version and
// not .Replace.
func readsReplacement(line string) bool {
	has := func(part string) bool { return strings.Contains(line, part) }
	if !has("/controller-runtime") {
		return false
	}
	if has("go.mod") || has("gomodver") {
		return true
	}

	printsOnlyVersion := !has(".Replace") && has(".Version")
	return has(" list -m") && !printsOnlyVersion
}

// OldToolchains returns a to-do item for each place in the project in dir, such as its Dockerfile,
// that selects an older Go than mod requires.
func OldToolchains(dir string, mod *modfile.File) []string {
	code, _ := Project(dir, false) // Project reports unreadable files as findings, not as errors
	return code.OldToolchains(mod)
}
