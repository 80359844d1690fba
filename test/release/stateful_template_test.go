// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The files of the project in docs/stateful.md.
const (
	wikiController = "internal/controller/wiki_controller.go"
	wikiPod        = "internal/controller/wiki_pod.go"
	wikiChildren   = "internal/controller/wiki_children.go"
	wikiTests      = "test/e2e/wiki_controller_test.go"
)

// statefulBugs break one promise of the stateful template each.
var statefulBugs = []struct {
	name           string
	file, old, new string
	subtest, want  string // the subtest of TestWikiController that must fail, and a part of its message
}{
	{
		name: "the PVC is deleted with its owner",
		file: wikiController, old: "keep.With(pvc, rules...)", new: "keep.With(pvc, keep.Disposable, keep.Once)",
		subtest: "deletion", want: "want: wiki-sample-data has no owner",
	},
	{
		name: "a lost PVC is replaced",
		file: wikiController, old: "keep.With(pvc, rules...)", new: "keep.With(pvc, keep.Retain, keep.Once, keep.Recreate)",
		subtest: "lost-pvc", want: "want: the status says wiki-sample-data is missing",
	},
	{
		name: "a lost password is replaced",
		file: wikiController, old: "keep.With(secret, rules...)", new: "keep.With(secret, keep.Retain, keep.Once, keep.Recreate)",
		subtest: "lost-password", want: "no condition with the reason DataMissing",
	},
	{
		name: "an empty password is used",
		file: wikiController, old: "case len(password) == 0:", new: "case false:",
		subtest: "lost-password", want: "no condition with the reason PasswordMissing",
	},
	{
		name: "a mistyped size stays",
		file: wikiController, old: "&& !isCorrection {", new: "|| isCorrection {",
		subtest: "mistyped-size", want: "want: a request for 500Gi",
	},
	{
		name: "a size that is set back ends no wait",
		file: wikiController, old: "wikiVolumeProblem(obj, pvc)", new: "keep.Ready(pvc)",
		subtest: "mistyped-size", want: "instead of 500Gi",
	},
	{
		name: "a new UID replaces the restored pod",
		file: wikiPod, old: `"%q", secret.Data`, new: `"%q %q", secret.UID, secret.Data`,
		subtest: "restore", want: "want: the restored pod keeps running",
	},
	{
		name: "two pods use the volume",
		file: wikiChildren, old: "replicas := int32(1)", new: "replicas := int32(2)",
		subtest: "one-pod", want: "want: one pod",
	},
	{
		name: "the server starts beside the migration",
		file: wikiChildren, old: "InitContainers: []corev1.Container{wikiContainer(obj, \"migrate\", \"sh\", \"-c\", wikiMigrate)},",
		new: "InitContainers: func() []corev1.Container {\n" +
			"c := wikiContainer(obj, \"migrate\"); c.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)\n" +
			"return []corev1.Container{c} }(),",
		subtest: "migration", want: "want: the migration ends before the server starts",
	},
	{
		name: "suspend leaves the pod running",
		file: wikiChildren, old: "replicas = 0", new: "replicas = 1",
		subtest: "suspend", want: "no condition with the reason Suspended",
	},
	{
		name: "Suspended appears while the pod runs",
		file: wikiPod, old: "case err == nil || keep.Ready(server) != nil:", new: "case keep.Ready(server) != nil:",
		subtest: "one-pod", want: "no condition with the reason Stopping",
	},
}

// The tests of the stateful template must catch a bug that breaks one of its promises, and must
// still pass with the backups of docs/stateful.md.
func TestStatefulTemplate(t *testing.T) {
	if testing.Short() {
		t.Skip("building and testing a project takes minutes")
	}
	t.Parallel()

	const flags = "--module example.com/wiki --group tools.example.com --kind Wiki --template stateful"
	dir := newProject(t, "wiki", flags)
	guide := configurationGuide{dir: dir, page: read(t, "../../docs/stateful.md")}
	contains(t, guide.page, "wherry new wiki "+flags)

	// Generated code never gets our fixes, so what guards the data belongs in the library.
	controller := read(t, filepath.Join(dir, wikiController))
	if lines := strings.Count(controller, "\n"); lines > 175 || strings.Contains(controller, "wherry.dev/") {
		t.Errorf("the controller has %d lines: want at most 175, and no label of Wherry's", lines)
	}

	for _, bug := range statefulBugs {
		t.Run(bug.name, func(t *testing.T) {
			file := filepath.Join(dir, bug.file)
			defer write(t, file, read(t, file))
			replaceIn(t, file, bug.old, bug.new)

			test := "TestWikiController/" + bug.subtest
			output, _ := runWikiTests(t, dir, test+"$")

			contains(t, output, "--- FAIL: "+test+" ", bug.want)
		})
	}

	// That file looks for an annotation which this controller never sets, and would skip each backup.
	t.Run("the last backup of 0.23.0", func(t *testing.T) {
		file := filepath.Join(dir, "internal/controller/wiki_last_backup.go")
		shell(t, repoRoot(t), "git show dbf2ef99:test/release/testdata/backups/wiki_last_backup.go >'"+file+"'")
		defer shell(t, dir, "rm '"+file+"'")

		output, _ := runWikiTests(t, dir, "TestWikiController/serve$")

		contains(t, output, "FAIL", "undefined: wikiHasData")
	})

	t.Run("backups", func(t *testing.T) {
		addWikiBackups(t, guide)

		output, err := runWikiTests(t, dir, "TestWikiController|TestWikiBackups|TestFaultsWiki")
		if err != nil {
			t.Fatalf("go test: %v\n%s", err, output)
		}

		contains(t, output, "--- PASS: TestWikiController ", "--- PASS: TestWikiBackups ", "--- PASS: TestFaultsWiki ")
	})
}

// runWikiTests runs the project's tests that match pattern, and returns their output.
func runWikiTests(t *testing.T, dir, pattern string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()

	cmd := exec.CommandContext(ctx, "go", "test", "-vet=off", "-short", "-count=1", "-v", "-run", pattern, "./test/e2e")
	cmd.Dir, cmd.WaitDelay = dir, 10*time.Second
	cmd.Env = append(cmd.Environ(), "MAKEFLAGS=")
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// callLastBackup is the code that the guide puts at the start of sync.
const callLastBackup = `
if done, err := r.lastBackup(ctx, obj); done {
	return ctrl.Result{}, err
}
`

// addWikiBackups follows the guide's steps for both backups.
func addWikiBackups(t *testing.T, guide configurationGuide) {
	for _, file := range []string{
		"internal/controller/wiki_nightly_backup.go", "internal/controller/wiki_last_backup.go", "test/e2e/wiki_backups_test.go",
	} {
		source := "../examples/guides/testdata/backups/" + filepath.Base(file)
		contains(t, guide.page, "("+source+")")
		write(t, filepath.Join(guide.dir, file), read(t, "../"+source))
	}

	batch := guide.inline(t, `batchv1 "k8s.io/api/batch/v1"`)
	program := filepath.Join(guide.dir, guide.inline(t, "cmd/main.go"))
	addImports(t, program, batch)
	insertAfter(t, program, "func init() {\n", guide.inline(t, "utilruntime.Must(batchv1.AddToScheme(scheme))")+"\n")

	controller := filepath.Join(guide.dir, wikiController)
	addImports(t, controller, batch)
	insertAfter(t, controller, "&corev1.ServiceList{}", ", "+guide.inline(t, "&batchv1.CronJobList{}"))
	insertAfter(t, controller, "server, wikiService(obj)", ", "+guide.inline(t, "wikiNightlyBackup(obj)"))
	replaceIn(t, controller, guide.inline(t, "wikiVolumeProblem(obj, pvc)"),
		guide.inline(t, "cmp.Or(wikiVolumeProblem(obj, pvc), r.checkNightlyBackup(ctx, obj))"))
	contains(t, guide.page, callLastBackup)
	insertBefore(t, controller, "\tpoll := ", strings.TrimPrefix(callLastBackup, "\n"))

	skip := guide.inline(t, `s.obj.Annotations = map[string]string{"tools.example.com/skip-backup": "true"}`)
	insertAfter(t, filepath.Join(guide.dir, wikiTests), "s.obj.Namespace = s.namespace\n", skip+"\n")
	shell(t, guide.dir, "make generate")
}
