// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A project from the stateful template, in a subdirectory of its repository, passes CheckUpgrade
// unless it renames its data.
func TestCheckUpgradeOfStatefulProject(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and starting a cluster for each case takes minutes")
	}
	t.Parallel()
	dir := newProject(t, "my ledger", "--module example.com/ledger --group books.example.com --kind Ledger --template stateful")
	must(t, os.RemoveAll(filepath.Join(dir, ".git")))
	write(t, filepath.Join(dir, "../.gitignore"), "/wherry\n")
	tagAll(t, filepath.Dir(dir), "v1.2.0")
	project := newUpgradeProject(t, dir, "config/samples/books_v1alpha1_ledger.yaml")

	t.Run("unchanged", func(t *testing.T) {
		contains(t, project.mustPass(t), "Upgrading from the release v1.2.0 (commit "+mustGit(t, dir, "rev-parse", "--short=12", "HEAD"))
	})

	children := filepath.Join(dir, "internal/controller/ledger_children.go")
	for _, tc := range []struct{ name, suffix, want string }{
		{name: "renamed PVC", suffix: `"data"`, want: "PersistentVolumeClaim default/ledger-sample-data: abandoned"},
		{name: "renamed password", suffix: `"password"`, want: "Secret default/ledger-sample-password: abandoned"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			defer mustGit(t, dir, "checkout", "--", children)
			replaceIn(t, children, "ledgerDataMeta(obj, "+tc.suffix, `ledgerDataMeta(obj, "renamed"`)

			contains(t, project.mustFail(t, "v1.2.0"), `To accept this: "`+tc.want+`"`)
		})
	}

	t.Run("new and promoted version", func(t *testing.T) {
		shell(t, dir, "../wherry add version Ledger v1; ../wherry promote Ledger v1")

		project.mustPass(t)
	})
}

// The generated upgrade test waits for the first tag, and then finds a kind that has left Kinds. The
// tests' own process is kept from other machines.
func TestGeneratedUpgradeTest(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and starting a cluster for each case takes minutes")
	}
	t.Parallel()
	dir := newProject(t, "web", "--module example.com/web --group web.example.com --kind Website")
	project := upgradeProject{dir: dir, testDir: "./test/e2e", test: "TestUpgradeFromTag", cache: t.TempDir()}

	t.Run("before the first tag", func(t *testing.T) {
		output, err := project.run(t, "")

		must(t, err)
		contains(t, output, "--- SKIP: TestUpgradeFromTag", "is waiting for the first release")
		checkout := parseJobSteps(t, read(t, filepath.Join(dir, ".github/workflows/test.yml")), "test")[0]
		equal(t, "fetch-depth of the workflow", checkout.With["fetch-depth"], "0")
	})
	t.Run("lookup in a test", func(t *testing.T) {
		file := filepath.Join(dir, "test/e2e/lookup_test.go")
		write(t, file, read(t, "testdata/checkupgrade/lookup_test.go"))
		defer func() { must(t, os.Remove(file)) }()
		lookup := project
		lookup.test = "TestLookup"

		output, err := lookup.run(t, "")

		must(t, err)
		contains(t, output, "the tests may not reach")
	})

	mustGit(t, dir, "tag", "v1.2.0")
	t.Run("new external kind with new flags", func(t *testing.T) {
		shell(t, dir, "../wherry add kind Mailbox --template external")

		contains(t, project.mustPass(t), "does not get the flag --provider-url", "compared 1 of the test's objects")
	})

	tagAll(t, dir, "v1.3.0")
	t.Run("kind has left Kinds", func(t *testing.T) {
		replaceIn(t, controllerFile(dir, "website"), "&corev1.ServiceList{}", "", ", desiredService(obj)", "")

		output := project.mustFail(t, "")

		contains(t, output, "from the release v1.3.0", "compared 2 of the test's objects", `"Service default/website-sample: abandoned"`)
	})
	t.Run("that is accepted", func(t *testing.T) {
		const accepted = `"v1.2.0": {"stale"}, "v1.3.0": {"Service default/website-sample: abandoned"},`
		insertAfter(t, filepath.Join(dir, "test/e2e/upgrade_from_tag_test.go"), "accepted := map[string][]string{", accepted)

		project.mustPass(t)
	})
}

// The earlier release is built with the Wherry of its submodule, and not with today's.
func TestCheckUpgradeFromSubmodule(t *testing.T) {
	if testing.Short() {
		t.Skip("compiling Wherry in another directory takes a minute")
	}
	t.Parallel()

	// The project is the scaffold of 0.22.0, the last version without CheckUpgrade.
	const oldWherry = "434a71c"
	const pointTo = `go mod edit -replace "%[1]s=%[2]s" -replace "%[1]s/test=%[2]s/test" -replace "%[3]s=%[2]s/compat"`
	dir := t.TempDir()
	shell(t, dir, fmt.Sprintf(`git -C '%[1]s' archive %[2]s:examples/operator | tar -x
git init --quiet
git -c protocol.file.allow=always submodule --quiet add 'file://%[1]s' third_party/wherry
git -C third_party/wherry checkout --quiet %[2]s`, repoRoot(t), oldWherry))
	shell(t, dir, fmt.Sprintf(pointTo, root, "./third_party/wherry", upstreamPath))
	tagAll(t, dir, "v1.2.0")

	// Move the submodule on, but build with this checkout, which is compiled already.
	mustGit(t, filepath.Join(dir, "third_party/wherry"), "checkout", "--quiet", mustGit(t, repoRoot(t), "rev-parse", "HEAD"))
	shell(t, dir, fmt.Sprintf(pointTo, root, repoRoot(t), upstreamPath)+"; go mod tidy")
	write(t, filepath.Join(dir, "test/e2e/upgrade_test.go"), read(t, "testdata/checkupgrade/website_test.go"))
	project := upgradeProject{dir: dir, testDir: "./test/e2e", cache: t.TempDir()}

	project.mustPass(t)

	shell(t, project.cache, `cd wherry/releases/*
go version -m bin/manager-local | grep -F third_party/wherry
test -e third_party/wherry/test/operatortest/checks.go
test ! -e third_party/wherry/test/operatortest/upgrade.go`)
}

// A kubebuilder project can test its upgrade from a release that has been migrated.
func TestCheckUpgradeOfMigratedProject(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and starting a cluster for each case takes minutes")
	}
	t.Parallel()
	dir := newMigratedProject(t).dir
	tagAll(t, dir, "v1.2.0")
	project := newUpgradeProject(t, dir, "config/samples/memo.yaml")

	t.Run("unchanged", func(t *testing.T) {
		contains(t, project.mustPass(t), "compared 1 of the test's objects and 1 of the operator's")
	})
	t.Run("renamed child", func(t *testing.T) {
		replaceIn(t, filepath.Join(dir, "internal/controller/memo_controller.go"), "Name: memo.Name,", `Name: memo.Name + "-text",`)

		contains(t, project.mustFail(t, "v1.2.0"), `To accept this: "ConfigMap default/shopping: abandoned"`)
	})
	t.Run("release whose modules are unavailable", func(t *testing.T) {
		shell(t, dir, "go mod edit -replace "+upstreamPath+"=./missing")
		tagAll(t, dir, "v1.3.0")
		mustGit(t, dir, "checkout", "v1.2.0", "--", "go.mod")

		output := project.mustFail(t, "v1.3.0")

		contains(t, output, "update the requirements of the release v1.3.0", "missing/go.mod")
		containsNone(t, output, "no main package")
	})
}

// tagAll commits everything in dir, and tags that commit. It creates the repository if necessary.
func tagAll(t *testing.T, dir, tag string) {
	t.Helper()
	mustGit(t, dir, "init", "--quiet")
	mustGit(t, dir, "add", "--all")
	mustGit(t, dir, "commit", "--quiet", "--message", tag)
	mustGit(t, dir, "tag", tag)
}

// An upgradeProject has a test of its upgrade.
type upgradeProject struct {
	dir, testDir string
	test         string // the default is TestUpgrade
	sample       string // the object for the test, in YAML
	cache        string // receives the copies of the releases
}

// newUpgradeProject adds a test to the project in dir, which upgrades the object in sampleFile.
func newUpgradeProject(t *testing.T, dir, sampleFile string) upgradeProject {
	write(t, filepath.Join(dir, "test/operator/upgrade_test.go"), read(t, "testdata/checkupgrade/sample_test.go"))
	return upgradeProject{dir: dir, testDir: "./test/operator", sample: read(t, filepath.Join(dir, sampleFile)), cache: t.TempDir()}
}

// run runs the project's test, and checks that it leaves the git repository as it is.
func (p upgradeProject) run(t *testing.T, release string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	status := mustGit(t, p.dir, "status", "--porcelain")
	gitDir := migratedProject{dir: mustGit(t, p.dir, "rev-parse", "--absolute-git-dir")}
	checksums := gitDir.checksums(t)

	cmd := exec.CommandContext(ctx, "go", "test", "-count=1", "-v", "-timeout=20m", "-run=^"+cmp.Or(p.test, "TestUpgrade")+"$", p.testDir)
	cmd.Dir, cmd.WaitDelay = p.dir, 10*time.Second
	cmd.Env = append(os.Environ(), "RELEASE="+release, "SAMPLE="+p.sample,
		"PATH="+pathWithTools(t), "KUBECONFIG="+os.DevNull, "XDG_CACHE_HOME="+p.cache, "GOCACHE="+goEnv(t, "GOCACHE"))
	output, err := cmd.CombinedOutput()

	equal(t, "files in .git are unchanged", gitDir.checksums(t) == checksums, true)
	equal(t, "git status", mustGit(t, p.dir, "status", "--porcelain"), status)
	return string(output), err
}

// mustPass checks that the upgrade from v1.2.0 passes without a warning, and returns the output.
func (p upgradeProject) mustPass(t *testing.T) string {
	t.Helper()
	output, err := p.run(t, "v1.2.0")
	if err != nil || strings.Contains(output, "Warning: ") {
		t.Fatalf("the project's test ended with %v, want it to pass without a warning:\n%s", err, output)
	}
	contains(t, output, "--- PASS: TestUpgrade", "CheckUpgrade compared ")
	return output
}

func (p upgradeProject) mustFail(t *testing.T, release string) string {
	t.Helper()
	output, err := p.run(t, release)
	if err == nil {
		t.Fatalf("the project's test passed, want it to fail:\n%s", output)
	}
	return output
}
