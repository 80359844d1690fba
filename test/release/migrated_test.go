// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// copiedTest is the file that docs/test-migrated.md tells users to copy.
const copiedTest = "test/operator/operator_test.go"

// One test file runs an operator that was written for controller-runtime, in the shapes that such
// projects have. Each subtest changes its own copy of the project.
func TestMigratedOperator(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and starting a cluster for each case takes minutes")
	}
	t.Parallel()
	migrated := newMigratedProject(t)

	for _, tc := range []struct {
		name string
		run  func(*testing.T, migratedProject)
	}{
		{name: "kubebuilder's layout with coverage", run: testKubebuilderLayout},
		{name: "vendor directory", run: testVendorDirectory},
		{name: "main in the root without flags", run: testMainInRoot},
		{name: "subcommand", run: testSubcommand},
		{name: "render target", run: testRenderTarget},
		{name: "other cluster", run: testOtherCluster},
		{name: "own CA and other loggers", run: testOwnCA},
		{name: "advice", run: testAdviceForMigratedProject},
		{name: "sample that never gets ready", run: testUnreadySample},
	} {
		t.Run(tc.name, func(t *testing.T) { tc.run(t, migrated.copy(t)) })
	}
}

// The manifests have webhooks with cert-manager, kube-rbac-proxy, a ServiceMonitor, and a container
// that is not named manager. The test leaves all files as they are.
func testKubebuilderLayout(t *testing.T, project migratedProject) {
	write(t, project.path("bin/manager"), "the binary that the project ships")
	before := project.checksums(t)
	coverage := t.TempDir()

	output := project.mustPass(t, "-cover", "-args", "-test.gocoverdir="+coverage)

	contains(t, output, "CheckSpecs tried ")
	equal(t, "files of the project", project.checksums(t), before)
	shell(t, project.dir, fmt.Sprintf(`go tool covdata func -i='%s' | grep -E 'memo_webhook.go.*Default\s+100'`, coverage))
}

func testVendorDirectory(t *testing.T, project migratedProject) {
	shell(t, project.dir, "go mod vendor")

	output := project.mustPass(t)

	contains(t, output, "CheckSpecs tried ")
}

func testMainInRoot(t *testing.T, project migratedProject) {
	project.replaceMain(t, "root")

	output := project.mustPass(t, "-run=TestTwoAtOnce")

	contains(t, output, "Running main.go", "--- PASS: TestTwoAtOnce")
}

// The operator exits unless it gets its subcommand, and finds the certificate of its volume.
func testSubcommand(t *testing.T, project migratedProject) {
	project.replaceMain(t, "subcommand")

	output := project.mustPass(t)

	contains(t, output, "Running cmd/memo/main.go", "CheckSpecs tried ")
}

func testRenderTarget(t *testing.T, project migratedProject) {
	project.add(t, "helm")
	must(t, os.RemoveAll(project.path("config/default")))

	output := project.mustPass(t)

	contains(t, output, "CheckSpecs tried ")
}

// The operator ignores KUBECONFIG, and takes its server from another variable.
func testOtherCluster(t *testing.T, project migratedProject) {
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		t.Errorf("the other cluster got a request for %s", request.URL)
	}))
	defer other.Close()
	project.replaceMain(t, "other-cluster")
	project.env = append(project.env, "OTHER_CLUSTER="+other.URL)

	output := project.mustFail(t)

	contains(t, output, other.URL+", which is not the test's cluster")
}

// The operator issues its own certificate in a first manager, waits for it to be mounted, and has no
// handler for SIGTERM. That passes with a warning. A planted panic fails, whatever the logger.
func testOwnCA(t *testing.T, project migratedProject) {
	project.add(t, "own-ca")

	output := project.mustFail(t)

	contains(t, output, "--- PASS: TestOperator", "CheckSpecs tried ", "Pass ctrl.SetupSignalHandler()")
	contains(t, output, "--- FAIL: TestWebhookWithKlog", "cmd/fragile.go:16: panic: no milk")
	contains(t, output, "--- FAIL: TestReconcilerWithoutLogger", "a reconciler has panicked, according to the operator's metrics")
}

// The scheme lacks ConfigMaps, role.yaml is out of date, and the election has no right to its lease.
func testAdviceForMigratedProject(t *testing.T, project migratedProject) {
	project.replaceMain(t, "incomplete")

	output := project.mustFail(t)

	contains(t, output,
		"Add to the scheme in cmd/memo/memo.go", "corev1.AddToScheme(scheme)",
		"Run make manifests.", "configmaps in the namespace default: create",
		"config/rbac/leader_election_role.yaml", "leases.coordination.k8s.io in the operator's namespace: get;create")
	equal(t, "mentions of make generate", strings.Count(output, "make generate"), 0)
	equal(t, "mentions of cmd/main.go", strings.Count(output, "cmd/main.go"), 0)
}

// The copied test fails for a sample that does not get ready, until its author gives a reason.
func testUnreadySample(t *testing.T, project migratedProject) {
	replaceIn(t, project.path("internal/controller/memo_controller.go"), "metav1.ConditionTrue", "metav1.ConditionFalse")
	replaceIn(t, project.path(copiedTest), `Scheme: scheme,`, `Scheme: scheme, WaitTimeout: 20 * time.Second,`)
	insertAfter(t, project.path(copiedTest), `"testing"`, `; "time"`)

	contains(t, project.mustFail(t), "shopping is not Ready")

	replaceIn(t, project.path(copiedTest), `whyNeverReady = ""`, `whyNeverReady = "it needs a printer"`)

	contains(t, project.mustPass(t), "The sample cannot get ready: it needs a printer", "CheckSpecs tried ")
}

// A migratedProject is a copy of testdata/memo after wherry migrate.
type migratedProject struct {
	dir string
	env []string
}

func newMigratedProject(t *testing.T) migratedProject {
	t.Helper()
	project := migratedProject{
		dir: memo(t),
		env: append(os.Environ(), "PATH="+pathWithTools(t), "KUBECONFIG="+os.DevNull),
	}
	project.add(t, "kubebuilder")

	// The Ginkgo suites have nothing to do with this test, and take long to compile.
	shell(t, project.dir, "rm internal/controller/*_test.go internal/webhook/v1/*_test.go")

	// As a user does, add the test only after the migration. Before, Go could not find operatortest.
	shell(t, project.dir, fmt.Sprintf(`go -C '%s/cmd/wherry' run . migrate "$PWD"`, repoRoot(t)))
	shell(t, project.dir, copyCommandsOfTheGuide(t, "docs/test-migrated.md"))
	shell(t, project.dir, "go mod tidy")
	return project
}

func (p migratedProject) path(name string) string { return filepath.Join(p.dir, name) }

// copy returns the project in a new directory at the same depth, where a relative path in go.mod
// still leads to the clone.
func (p migratedProject) copy(t *testing.T) migratedProject {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "memo")
	must(t, os.CopyFS(dir, os.DirFS(p.dir)))
	return migratedProject{dir: dir, env: p.env}
}

// add copies a directory of testdata/migrated over the project.
func (p migratedProject) add(t *testing.T, name string) {
	t.Helper()
	shell(t, ".", fmt.Sprintf("cp -R 'testdata/migrated/%s/.' '%s'", name, p.dir))
}

// replaceMain replaces ./cmd with a main package that has no flags, from a directory of
// testdata/migrated.
func (p migratedProject) replaceMain(t *testing.T, name string) {
	t.Helper()
	must(t, os.RemoveAll(p.path("cmd")))
	p.add(t, "without-flags")
	p.add(t, name)
}

// checksums returns a line for each file of the project, with its name and checksum.
func (p migratedProject) checksums(t *testing.T) string {
	t.Helper()
	var lines strings.Builder
	must(t, filepath.WalkDir(p.dir, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			fmt.Fprintf(&lines, "%s %x\n", name, sha256.Sum256([]byte(read(t, name))))
		}
		return err
	}))
	return lines.String()
}

// goTest runs the command of the guide with further flags, and returns its output.
func (p migratedProject) goTest(t *testing.T, flags []string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()

	args := []string{"test", "-tags=operatortest", "-short", "-v", "-timeout=30m", "./test/operator"}
	cmd := exec.CommandContext(ctx, "go", append(args, flags...)...)
	cmd.Dir, cmd.Env, cmd.WaitDelay = p.dir, p.env, 10*time.Second
	output, err := cmd.CombinedOutput()
	return string(output), err
}

func (p migratedProject) mustPass(t *testing.T, flags ...string) string {
	t.Helper()
	output, err := p.goTest(t, flags)
	if err != nil {
		t.Fatalf("the project's test failed with %v, want it to pass:\n%s", err, output)
	}
	return output
}

func (p migratedProject) mustFail(t *testing.T) string {
	t.Helper()
	output, err := p.goTest(t, nil)
	if err == nil {
		t.Fatalf("the project's test passed, want it to fail:\n%s", output)
	}
	return output
}
