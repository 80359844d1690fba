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

// additions has each sort of wherry add. The project has no other webhook.
const additions = `wherry add kind Restore
wherry add version Restore v1
wherry add controller Ingress
wherry add webhook Pod
wherry add namespaces team-a
`

// TestRemoval follows the section Remove of docs/projects.md. To save builds, it removes everything
// at once.
func TestRemoval(t *testing.T) {
	if testing.Short() {
		t.Skip("running a project in several states takes a minute or more, and needs kubectl and helm")
	}
	t.Parallel()
	repo, err := top(t.Context())
	must(t, err)
	page := removalPage(read(t, filepath.Join(repo, "docs/projects.md")))
	r := newReader(t, repo)
	defer r.interrupt(t)

	r.run(t, step{text: `go -C wherry/cmd/wherry install
export PATH="$GOBIN:$PATH" KUBECONFIG="$PWD/backup/.wherry-b/kubeconfig" GOFLAGS="$GOFLAGS -skip=TestFaults"
wherry new backup --module example.com/backup --group storage.acme.io --kind Backup --webhooks=false
cd backup
` + additions})
	runWithAdditions(t, r, page)

	removeAdditions(t, r, page)
	tested := r.do(t, "make test")
	contains(t, tested, "ok  \texample.com/backup/test/e2e")
	lacks(t, tested, "warning:")
	lacks(t, r.do(t, "make -s chart; cat dist/install.yaml; helm template backup dist/chart"), "WebhookConfiguration", "restores", "ingresses")

	// The old data has the webhooks, which must go, and the CRD, which must stay.
	r.follow(t, runOnOldData)
	contains(t, read(t, r.log), "kubectl delete crd restores.storage.acme.io")
	r.do(t, "kubectl run app --image=app; kubectl get backup/backup-sample restores.v1alpha1.storage.acme.io/restore-sample")
	r.do(t, strings.ReplaceAll(page.commands(t, "a kind")[0], "delete", "delete --dry-run=server"))
	r.interrupt(t)

	r.do(t, additions)
	const reordered = "':!PROJECT' ':!cmd/main.go' ':!config/rbac/kustomization.yaml'"
	if changed := r.do(t, "git add --all; git diff --cached -- . "+reordered); changed != "" {
		t.Errorf("adding everything again gives other files:\n%s", changed)
	}
}

var runOnOldData = step{action: "background", text: "make run DATA=.wherry-b\n", output: "Try in another terminal: ...\n"}

// runWithAdditions fills the cluster, and commits the project.
func runWithAdditions(t *testing.T, r *reader, page removalPage) {
	r.follow(t, runOnOldData)
	r.do(t, "kubectl apply -k config/samples")
	r.do(t, strings.ReplaceAll(page.commands(t, "a webhook")[1], "delete", "delete --dry-run=server"))

	// One prerequisite needs the admission webhooks, and the other needs the conversion webhook.
	r.do(t, `mkdir -p test/prerequisites
kubectl run given --image=app --namespace=default --dry-run=client -o yaml >test/prerequisites/pod.yaml
printf '%s\n' 'apiVersion: storage.acme.io/v1' 'kind: Restore' 'metadata: {name: given, namespace: default}' 'spec: {}' \
	>test/prerequisites/restore.yaml`)
	r.follow(t, runOnOldData)
	r.do(t, "kubectl get pod/given restore/given; rm -r test/prerequisites")
	r.interrupt(t)

	if got, want := r.do(t, "touch .wherry-b/mine; git add --all; git ls-files .wherry-b"), ".wherry-b/mine"; got != want {
		t.Errorf("git has taken %q, want only %q", got, want)
	}
	mustGit(t, r.folder(t), "commit", "--quiet", "--message", "Add everything")
}

// removeAdditions runs the page's commands, and makes the edits that its sentences ask for.
func removeAdditions(t *testing.T, r *reader, page removalPage) {
	r.do(t, page.commands(t, "a webhook")[0])
	r.cut(t, "cmd/main.go", statementsWith("SetupPodWebhookWithManager"), linesWith("internal/webhook/v1"))
	r.cut(t, "PROJECT", linesWith("defaulting:"), linesWith("validation:"))

	r.do(t, page.commands(t, "a controller")[0])
	r.cut(t, "cmd/main.go", statementsWith("IngressReconciler"))
	replaceIn(t, filepath.Join(r.folder(t), "PROJECT"), "- controller: true\n  core:", "- core:")

	contains(t, r.do(t, page.commands(t, "a version")[0]), "delete the webhook configurations from the cluster")

	// Until its manifests are deleted too, make generate names the kind's CRD.
	files := strings.TrimSpace(page.commands(t, "a kind")[1])
	r.cut(t, "cmd/main.go", statementsWith("Restore"), linesWith("restores"))
	warned := r.do(t, files+` | grep '\.go$' | xargs rm; make -s generate`)
	contains(t, warned, "config/crd/bases/storage.acme.io_restores.yaml has no Go type")
	lacks(t, warned, "backups")

	r.do(t, files+" | xargs rm")
	for _, dir := range []string{"crd", "rbac", "samples"} {
		r.cut(t, "config/"+dir+"/kustomization.yaml", linesWith("restore"))
	}
	r.cut(t, "PROJECT", `- api:\n(  .*\n)*  kind: Restore\n(  .*\n)*`)

	r.do(t, page.commands(t, "the install for some namespaces")[0])
}

// removalPage is the text of docs/projects.md.
type removalPage string

// commands returns the code blocks under the heading that says how to remove a thing.
func (p removalPage) commands(t *testing.T, thing string) (blocks []string) {
	t.Helper()
	_, section, _ := strings.Cut(string(p), "\n### Remove "+thing+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, s := range parseSteps(t, section) {
		blocks = append(blocks, s.text)
	}
	return blocks
}

func linesWith(text string) string { return `.*` + regexp.QuoteMeta(text) + `.*\n` }

func statementsWith(text string) string { return `\tif ` + linesWith(text) + `\t\treturn err\n\t}\n` }

// cut deletes all matches of the patterns from a file of the project. Each must have one.
func (r *reader) cut(t *testing.T, file string, patterns ...string) {
	t.Helper()
	name := filepath.Join(r.folder(t), file)
	for _, pattern := range patterns {
		before := read(t, name)
		after := regexp.MustCompile(pattern).ReplaceAllString(before, "")
		if after == before {
			t.Fatalf("%s has no match of %s:\n%s", file, pattern, before)
		}
		write(t, name, after)
	}
}

func lacks(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("%q is still in:\n%s", part, text)
		}
	}
}
