// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// addEverything uses each form of "wherry add". The project has no other webhook.
const addEverything = `wherry add kind Restore
wherry add version Restore v1
wherry add controller Ingress
wherry add webhook Pod
wherry add namespaces team-a
`

// The section "Remove" of docs/projects.md must undo each form of "wherry add". To save builds, the
// test adds everything to one project, and then removes everything at once.
func TestRemoval(t *testing.T) {
	if testing.Short() {
		t.Skip("running a project in several states takes a minute or more, and needs kubectl and helm")
	}
	t.Parallel()

	guide := readRemovalGuide(t)
	term := newTerminal(t)
	defer term.stopBackground(t)
	term.runAndKeepState(t, `go -C wherry/cmd/wherry install
export PATH="$GOBIN:$PATH" KUBECONFIG="$PWD/backup/.wherry-b/kubeconfig" GOFLAGS="$GOFLAGS -skip=TestFaults"
wherry new backup --module example.com/backup --group storage.acme.io --kind Backup
cd backup
`+addEverything)
	populateClusterAndCommit(t, term, guide)

	removePodWebhook(t, term, guide)
	removeIngressController(t, term, guide)
	contains(t, term.mustRun(t, guide.retireVersion), "the last webhook marker is gone")
	removeRestoreKind(t, term, guide)
	term.mustRun(t, guide.deleteNamespacesConfig)

	// The project passes its tests, and its manifests have no trace of what was removed.
	testOutput := term.mustRun(t, "make test")
	contains(t, testOutput, "ok  \texample.com/backup/test/e2e")
	containsNone(t, testOutput, "warning:")
	manifests := term.mustRun(t, "make -s chart; cat dist/install.yaml; helm template backup dist/chart")
	containsNone(t, manifests, "WebhookConfiguration", "restores", "ingresses")

	// On the existing cluster, "make run" deletes the webhook configurations, so that Pods can be
	// created. It keeps the CRD and its objects, and only prints how to delete them.
	restartMakeRun(t, term)
	contains(t, read(t, term.log), "kubectl delete crd restores.storage.acme.io")
	term.mustRun(t, "kubectl run app --image=app")
	term.mustRun(t, "kubectl get backup/backup-sample restores.v1alpha1.storage.acme.io/restore-sample")
	term.mustRun(t, asDryRun(guide.deleteCRD))
	term.stopBackground(t)

	// Adding everything again restores the commit, except in files whose entries change order.
	term.mustRun(t, addEverything)
	const exceptReordered = "':!PROJECT' ':!cmd/main.go' ':!config/rbac/kustomization.yaml'"
	if changed := term.mustRun(t, "git add --all; git diff --cached -- . "+exceptReordered); changed != "" {
		t.Errorf("adding everything again gives other files:\n%s", changed)
	}
}

// restartMakeRun starts the cluster and the operator, always on the same data directory.
func restartMakeRun(t *testing.T, term *terminal) {
	term.stopBackground(t)
	term.startBackground(t, step{text: "make run DATA=.wherry-b\n", output: "Try in another terminal: ...\n"})
}

// asDryRun makes "kubectl delete" commands only check that their objects exist.
func asDryRun(commands string) string {
	return strings.ReplaceAll(commands, "delete", "delete --dry-run=server")
}

// populateClusterAndCommit leaves CRDs, webhook configurations and samples in the cluster's data.
func populateClusterAndCommit(t *testing.T, term *terminal, guide removalGuide) {
	restartMakeRun(t, term)
	term.mustRun(t, "kubectl apply -k config/samples")
	term.mustRun(t, asDryRun(guide.deleteWebhookConfigurations))

	// A restart must be able to install prerequisites that need the operator's webhooks: admission for
	// the Pod, and conversion for the Restore.
	write(t, filepath.Join(term.workDir(t), "test/prerequisites/restore.yaml"), `apiVersion: storage.acme.io/v1
kind: Restore
metadata: {name: given, namespace: default}
spec: {}
`)
	term.mustRun(t, "kubectl run given --image=app --namespace=default --dry-run=client -o yaml"+
		" >test/prerequisites/pod.yaml")
	restartMakeRun(t, term)
	term.mustRun(t, "kubectl get pod/given restore/given; rm -r test/prerequisites")
	term.stopBackground(t)

	// Git ignores the cluster's data, but not a user's own file beside it.
	tracked := term.mustRun(t, "touch .wherry-b/mine; git add --all; git ls-files .wherry-b")
	equal(t, "tracked files in the data directory", tracked, ".wherry-b/mine")

	mustGit(t, term.workDir(t), "commit", "--quiet", "--message", "Add everything")
}

// The next three functions run the guide's commands, and make the edits that its text asks for.

func removePodWebhook(t *testing.T, term *terminal, guide removalGuide) {
	term.mustRun(t, guide.deleteWebhookFiles)
	term.deleteMatches(t, "cmd/main.go", statementsWith("SetupPodWebhookWithManager"), linesWith("internal/webhook/v1"))
	term.deleteMatches(t, "PROJECT", linesWith("defaulting:"), linesWith("validation:"))
}

func removeIngressController(t *testing.T, term *terminal, guide removalGuide) {
	term.mustRun(t, guide.deleteControllerFiles)
	term.deleteMatches(t, "cmd/main.go", statementsWith("IngressReconciler"))
	replaceIn(t, filepath.Join(term.workDir(t), "PROJECT"), "- controller: true\n  core:", "- core:")
}

func removeRestoreKind(t *testing.T, term *terminal, guide removalGuide) {
	// Delete only the Go code first. "make generate" must then warn about the leftover CRD.
	term.deleteMatches(t, "cmd/main.go", statementsWith("Restore"), linesWith("restores"))
	term.mustRun(t, guide.listKindFiles+` | grep '\.go$' | xargs rm`)
	warnings := term.mustRun(t, "make -s generate")
	contains(t, warnings, "config/crd/bases/storage.acme.io_restores.yaml has no Go type")
	containsNone(t, warnings, "backups")

	term.mustRun(t, guide.listKindFiles+" | xargs rm")
	for _, dir := range []string{"crd", "rbac", "samples"} {
		term.deleteMatches(t, "config/"+dir+"/kustomization.yaml", linesWith("restore"))
	}
	const restoreEntry = `- api:\n(  .*\n)*  kind: Restore\n(  .*\n)*`
	term.deleteMatches(t, "PROJECT", restoreEntry)
}

// removalGuide holds the shell blocks of the section "Remove" in docs/projects.md.
type removalGuide struct {
	deleteWebhookFiles, deleteWebhookConfigurations string
	deleteControllerFiles                           string
	retireVersion                                   string
	deleteCRD, listKindFiles                        string
	deleteNamespacesConfig                          string
}

func readRemovalGuide(t *testing.T) removalGuide {
	page := read(t, filepath.Join(repoRoot(t), "docs/projects.md"))
	blocksUnder := func(heading string) []step {
		_, section, _ := strings.Cut(page, "\n### "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n##")
		return parseSteps(t, section)
	}

	return removalGuide{
		deleteWebhookFiles:          blocksUnder("Remove a webhook")[0].text,
		deleteWebhookConfigurations: blocksUnder("Remove a webhook")[1].text,
		deleteControllerFiles:       blocksUnder("Remove a controller")[0].text,
		retireVersion:               blocksUnder("Remove a version")[0].text,
		deleteCRD:                   blocksUnder("Remove a kind")[0].text,
		listKindFiles:               strings.TrimSpace(blocksUnder("Remove a kind")[1].text),
		deleteNamespacesConfig:      blocksUnder("Remove the install for some namespaces")[0].text,
	}
}

// linesWith returns a pattern for whole lines that contain text.
func linesWith(text string) string { return `.*` + regexp.QuoteMeta(text) + `.*\n` }

// statementsWith returns a pattern for "if err := ... { return err }" with text in its first line.
func statementsWith(text string) string { return `\tif ` + linesWith(text) + `\t\treturn err\n\t}\n` }

// deleteMatches deletes all matches of the patterns from a file of the project. Each pattern must
// match.
func (term *terminal) deleteMatches(t *testing.T, file string, patterns ...string) {
	t.Helper()
	name := filepath.Join(term.workDir(t), file)
	for _, pattern := range patterns {
		before := read(t, name)
		after := regexp.MustCompile(pattern).ReplaceAllString(before, "")
		if after == before {
			t.Fatalf("%s has no match of %s:\n%s", file, pattern, before)
		}
		write(t, name, after)
	}
}

// containsNone checks that text contains none of the parts.
func containsNone(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("%q is still in:\n%s", part, text)
		}
	}
}
