// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// sampleWithSeveralObjects has the shapes of public samples: a document with only a comment, other
// kinds before and after the operator's, and namespaces that do and do not exist.
const sampleWithSeveralObjects = `# Only a comment.
---
{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {team: blue}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: before}}
---
{apiVersion: notes.example.org/v1, kind: Memo, metadata: {name: first, namespace: kitchen}, spec: {text: milk}}
---
{apiVersion: notes.example.org/v1, kind: Memo, metadata: {name: second, namespace: kitchen}, spec: {text: tea}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: after}}
---
`

// logStoredObjects is added to the end of the copied test.
const logStoredObjects = `
	t.Log("checked:", sample.GetName())
	for _, obj := range readSampleFile(t) {
		key := client.ObjectKey{Namespace: cmp.Or(obj.GetNamespace(), "default"), Name: obj.GetName()}
		must(t, operator.Get(t.Context(), key, obj))
		t.Log("stored:", client.ObjectKeyFromObject(obj), obj.GetLabels()["team"])
	}`

// The test file of docs/test-migrated.md works as that page says.
func TestCopiedFile(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and starting its clusters takes a minute")
	}
	t.Parallel()
	project := newMigratedProject(t)

	t.Run("kubebuilder's targets leave it out", func(t *testing.T) {
		shell(t, project.dir, `packages=$(go list ./... && go list -tags=e2e ./...) && ! echo "$packages" | grep test/operator`)
	})

	t.Run("several objects", func(t *testing.T) {
		write(t, project.path("config/samples/memo.yaml"), sampleWithSeveralObjects)
		insertAfter(t, project.path(copiedTest), "operator.CheckSpecs(t, sample)", logStoredObjects)

		output := project.mustPass(t)

		contains(t, output, "CheckSpecs tried ", "checked: first")
		contains(t, output, "/default blue", "stored: default/before", "stored: kitchen/second", "stored: /after")
	})

	t.Run("kind without conditions", func(t *testing.T) {
		crds, err := filepath.Glob(project.path("config/crd/bases/*.yaml"))
		must(t, err)
		replaceIn(t, crds[0], "conditions:", "history:")
		replaceIn(t, project.path("api/v1/memo_types.go"), `json:"conditions,`, `json:"history,`)

		output, err := project.goTest(t, nil)

		equal(t, "has the test failed", err != nil, true)
		contains(t, output, "the CRD of Memo has no status.conditions", `set readyCondition to ""`)

		replaceIn(t, project.path(copiedTest), `readyCondition = "Ready"`, `readyCondition = ""`)

		contains(t, project.mustPass(t), "Nothing shows that the sample works", "CheckSpecs tried ")
	})
}

// A guide's reconciler runs in a new project, with that project's RBAC role, after the steps under
// "Use an example in a project" in docs/controllers.md.
func TestCopiedReconciler(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and starting its cluster takes a minute")
	}
	t.Parallel()
	dir := newProject(t, "shop", "--module example.com/shop --group shop.example.com --kind Site")

	shell(t, dir, copyCommandsOfTheGuide(t, "docs/controllers.md"))
	must(t, os.Remove(filepath.Join(dir, "internal/controller/site_children.go")))
	write(t, filepath.Join(dir, "test/e2e/site_controller_test.go"), read(t, "testdata/example/site_controller_test.go"))
	shell(t, dir, "make generate")

	shell(t, dir, "go test -vet=off ./test/e2e")
}

// copyCommandsOfTheGuide returns the first shell block of a page, with this checkout as the clone.
func copyCommandsOfTheGuide(t *testing.T, name string) string {
	t.Helper()
	page := read(t, filepath.Join(repoRoot(t), name))

	_, rest, found := strings.Cut(page, "```sh\n")
	if !found {
		t.Fatalf("%s has no shell block", name)
	}

	commands, _, _ := strings.Cut(rest, "```")
	return strings.ReplaceAll(commands, "../wherry", "'"+repoRoot(t)+"'")
}
