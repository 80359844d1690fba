// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package deploy

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

const (
	shopManager = "make-deploy-shop"
	enforce     = "pod-security.kubernetes.io/enforce"
	audit       = "pod-security.kubernetes.io/audit"
)

// A storedKey is a label or an annotation in the cluster, with the field manager that has set it.
type storedKey struct{ field, key, value, manager string }

func label(key, value, manager string) storedKey {
	return storedKey{"labels", key, value, manager}
}

func annotation(key, value, manager string) storedKey {
	return storedKey{"annotations", key, value, manager}
}

var (
	markedByDeploy = annotation("wherry.dev/created-by", "shop", shopManager)
	markedByHand   = annotation("wherry.dev/created-by", "shop", "kubectl-annotate")
)

// clusterWithKeys returns a cluster whose namespace has the keys, and the resourceVersion 7.
func clusterWithKeys(t *testing.T, keys ...storedKey) fakeKubectl {
	t.Helper()
	entries := map[string]string{}
	for _, k := range keys {
		entries[k.field] += fmt.Sprintf("%q: %q,", k.key, k.value)
		entries["managedFields"] += fmt.Sprintf(`{manager: %s, fieldsV1: {"f:metadata": {"f:%s": {".": {}, "f:%s": {}}}}},`,
			k.manager, k.field, k.key)
	}

	stored := namespaceWith(
		"resourceVersion: '7'",
		"labels: {"+entries["labels"]+"}",
		"annotations: {"+entries["annotations"]+"}",
		"managedFields: ["+entries["managedFields"]+"]",
	)
	return fakeKubectl{getNamespace: {stdout: toJSON(t, stored)}}
}

// apply never changes or removes what somebody else has set, and adds no Pod Security label that
// could affect a neighbour. It prints the command that would make the change.
func TestApplyKeepsANeighboursLabels(t *testing.T) {
	tests := map[string]struct {
		stored     []storedKey
		manifest   string
		wantAdvice string // the arguments of the last command that is printed
	}{
		"another project's label": {
			stored:     []storedKey{label("tier", "gold", "make-deploy-blog")},
			manifest:   "labels: {tier: free}",
			wantAdvice: "label --overwrite namespace team tier=free",
		},
		"an administrator's annotation": {
			stored:     []storedKey{annotation("contact", "ops", "admin")},
			manifest:   "annotations: {contact: the shop}",
			wantAdvice: `annotate --overwrite namespace team "contact=the shop"`,
		},
		"kubectl's label in the project's namespace": {
			stored:     []storedKey{markedByDeploy, label("tier", "gold", "kubectl")},
			manifest:   "labels: {tier: free}",
			wantAdvice: "label --overwrite namespace team tier=free",
		},
		"kubectl's label in an unmarked namespace": {
			stored:     []storedKey{label("tier", "gold", "kubectl")},
			manifest:   "labels: {tier: free}",
			wantAdvice: "annotate namespace team wherry.dev/created-by=shop",
		},
		"Pod Security in a neighbour's namespace": {
			manifest:   "labels: {" + audit + ": restricted}",
			wantAdvice: "label --overwrite namespace team " + audit + "=restricted",
		},
		"enforced Pod Security in the project's namespace": {
			stored:     []storedKey{markedByDeploy},
			manifest:   "labels: {" + enforce + ": restricted}",
			wantAdvice: "label --overwrite namespace team " + enforce + "=restricted",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			got := clusterWithKeys(t, tc.stored...).run(t, "apply", namespaceWith(tc.manifest))

			commands := strings.Split(got.output, "sh ./kubectl ")
			expect.Equal(t, "writes", got.writes, "")
			expect.Equal(t, "advice", commands[len(commands)-1], tc.wantAdvice)
			expect.ErrorIs(t, "apply", got.err, nil)
		})
	}
}

// apply takes over neither a key nor a namespace, because a later run could then remove them.
func TestApplyClaimsNothing(t *testing.T) {
	tests := map[string]struct {
		stored   []storedKey
		manifest string
	}{
		"the annotation in the manifest":  {manifest: createdByShop},
		"another project's namespace":     {stored: []storedKey{annotation(createdBy, "blog", "make-deploy-blog")}},
		"the project's namespace":         {stored: []storedKey{markedByDeploy}},
		"a label that the manifest lacks": {stored: []storedKey{label("tier", "gold", "kubectl")}},
		"a label with the same value":     {stored: []storedKey{label("tier", "gold", "admin")}, manifest: "labels: {tier: gold}"},
		"the API server's label":          {stored: []storedKey{label("kubernetes.io/metadata.name", "team", shopManager)}},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			got := clusterWithKeys(t, tc.stored...).run(t, "apply", namespaceWith(tc.manifest))

			expect.Equal(t, "result", got, result{})
		})
	}
}

// A patch has only the project's own keys, and the resourceVersion that they were read at.
func TestApplyPatchesItsOwnKeys(t *testing.T) {
	tests := map[string]struct {
		stored                      []storedKey
		manifest                    string
		wantLabels, wantAnnotations string // of the patch
		wantOutput                  string
	}{
		"add beside a withheld label": {
			stored:     []storedKey{label("tier", "gold", "admin")},
			manifest:   "labels: {app: shop, tier: free}",
			wantLabels: `{"app":"shop"}`,
			wantOutput: `added label app: (none) -> "shop"`,
		},
		"change": {
			stored:     []storedKey{label("tier", "gold", shopManager)},
			manifest:   "labels: {tier: free}",
			wantLabels: `{"tier":"free"}`,
			wantOutput: `changed label tier: "gold" -> "free"`,
		},
		"remove an annotation, but not the label of that name": {
			stored:          []storedKey{annotation("tier", "gold", shopManager), label("tier", "gold", "admin")},
			wantAnnotations: `{"tier":null}`,
			wantOutput:      `removed annotation tier: "gold" -> (none)`,
		},
		"audit Pod Security in the project's namespace": {
			stored:     []storedKey{markedByDeploy},
			manifest:   "labels: {" + audit + ": restricted}",
			wantLabels: `{"` + audit + `":"restricted"}`,
			wantOutput: "added label " + audit,
		},
		"inherit from kubectl in a namespace that is marked by hand": {
			stored:     []storedKey{markedByHand, label("tier", "gold", "kubectl"), label("app", "blog", "admin")},
			manifest:   "labels: {app: shop, tier: free}",
			wantLabels: `{"tier":"free"}`,
			wantOutput: "changed label tier",
		},
	}
	const patch = "patch namespace team --field-manager make-deploy-shop --type=merge --patch " +
		`{"metadata":{"annotations":%s,"labels":%s,"resourceVersion":"7"}}`
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			got := clusterWithKeys(t, tc.stored...).run(t, "apply", namespaceWith(tc.manifest))

			wantPatch := fmt.Sprintf(patch, cmp.Or(tc.wantAnnotations, "{}"), cmp.Or(tc.wantLabels, "{}"))
			expect.Equal(t, "writes", got.writes, wantPatch)
			expect.Contains(t, "output", got.output, tc.wantOutput)
			expect.ErrorIs(t, "apply", got.err, nil)
		})
	}
}

// A missing namespace gets the annotation. Unless kubectl create is forbidden, apply uses it,
// because it cannot mark a namespace that a neighbour has just created.
func TestApplyCreatesAndMarksANamespace(t *testing.T) {
	tests := map[string]struct {
		dryRun    response
		wantWrite string
	}{
		"allowed": {
			wantWrite: "create --field-manager=make-deploy-shop --filename FILE",
		},
		"a neighbour was quicker": {
			dryRun:    response{stderr: "Error from server (AlreadyExists)", exitCode: 1},
			wantWrite: "create --field-manager=make-deploy-shop --filename FILE",
		},
		"kubectl cannot see the file": {
			dryRun:    response{stderr: "error: the path does not exist", exitCode: 1},
			wantWrite: "create --field-manager=make-deploy-shop --filename=-",
		},
		"forbidden": {
			dryRun:    forbidden,
			wantWrite: "apply --server-side --field-manager=make-deploy-shop --filename FILE",
		},
	}
	want := "---\n" + toJSON(t, namespaceWith("annotations: {contact: ops, wherry.dev/created-by: shop}"))
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			cluster := fakeKubectl{getNamespace: {}, "create --dry-run=server *": tc.dryRun}

			got := cluster.run(t, "apply", namespaceWith("annotations: {contact: ops}"))

			expect.Equal(t, "result", got, result{writes: tc.wantWrite, sent: want})
		})
	}
}

// After a failed request, apply fails, and tries no other way to write.
func TestApplyStopsAtAFailedRequest(t *testing.T) {
	for name, call := range map[string]string{"get": getNamespace, "patch": "patch *"} {
		t.Run(name, func(t *testing.T) {
			cluster := clusterWithKeys(t)
			cluster[call] = forbidden

			got := cluster.run(t, "apply", namespaceWith("labels: {app: shop}"))

			expect.Equal(t, "writes", got.writes, "")
			expect.Contains(t, "error", fmt.Sprint(got.err), "apply the namespace team: kubectl "+name)
		})
	}
}

// An invalid Namespace can seem to have no labels. Nothing changes then, even if it comes last.
func TestApplyRejectsInvalidManifests(t *testing.T) {
	tests := map[string]struct{ metadata, wantErr string }{
		"unknown field": {"label: {tier: gold}", `unknown field "metadata.label"`},
		"list":          {"labels: [tier]", "metadata.labels must be a map"},
		"number":        {"annotations: {tier: 1}", "metadata.annotations[tier] must be a string"},
		"invalid YAML":  {"labels: {", "read install.yaml"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			cluster := clusterWithKeys(t, label("tier", "gold", shopManager))

			got := cluster.run(t, "apply", namespaceWith("labels: {app: shop}")+"---\n"+namespaceWith(tc.metadata))

			expect.Equal(t, "writes", got.writes, "")
			expect.Contains(t, "error", fmt.Sprint(got.err), tc.wantErr)
		})
	}
}
