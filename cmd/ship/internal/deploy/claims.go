// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// This file decides which tool manages an object. owners.go sends the requests.

// A mark is what a tool leaves on the objects that it manages: a label, an annotation or a field manager.
type mark struct {
	tool       string // what the value is the name of, or just the tool if isNameless
	key        string // empty if a field manager is the whole mark
	isLabel    bool
	isNameless bool   // the mark does not say which release or application has the object
	onlyKind   string // if set, the mark counts only on this kind

	// managerPrefix, if set, makes the mark count only beside a field manager with this prefix.
	managerPrefix string
}

var helmMark = mark{tool: "Helm release", key: "meta.helm.sh/release-name"}

// marks lists the most specific marks first, because an object can have several.
var marks = []mark{
	// Flux can keep the records of a release in another namespace, where we would not find them.
	{tool: "Flux HelmRelease", key: "helm.toolkit.fluxcd.io/name", isLabel: true},
	helmMark,
	{tool: "Argo CD application", key: "argocd.argoproj.io/tracking-id"},
	{tool: "Argo CD application", key: "argocd.argoproj.io/instance", isLabel: true},
	{tool: "Flux Kustomization", key: "kustomize.toolkit.fluxcd.io/name", isLabel: true},
	{tool: "OLM operator", key: "olm.owner", isLabel: true},
	// Argo CD used this label by default before version 3.0, but many others set it too.
	{tool: "Argo CD application", key: "app.kubernetes.io/instance", isLabel: true, managerPrefix: "argocd-"},
	// Argo CD and OLM put none of the marks above on a CRD.
	{tool: "Argo CD", isNameless: true, onlyKind: crdKind, managerPrefix: "argocd-"},
	{tool: "OLM", isNameless: true, onlyKind: crdKind, key: "olm.managed", isLabel: true},
}

func (m mark) valueIn(o *object) string {
	if m.isLabel {
		return o.GetLabels()[m.key]
	}
	return o.GetAnnotations()[m.key]
}

// managersIn returns the indexes of the mark's field managers among the managed fields of o.
func (m mark) managersIn(o *object) (indexes []int) {
	for i, entry := range o.GetManagedFields() {
		if strings.HasPrefix(entry.Manager, m.managerPrefix) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// A claim is the sign that another tool manages a stored object.
type claim struct {
	mark
	object *object
}

// claimOn returns the claim on a stored object, if there is one.
func claimOn(o *object) (claim, bool) {
	for _, m := range marks {
		hasKind := m.onlyKind == "" || m.onlyKind == kindOf(o)
		hasKey := m.key == "" || m.valueIn(o) != ""
		hasManager := m.managerPrefix == "" || len(m.managersIn(o)) > 0
		if hasKind && hasKey && hasManager {
			return claim{m, o}, true
		}
	}
	return claim{}, false
}

// owner describes who manages the object, as in "the Helm release backup-system/backup".
func (c claim) owner() string {
	if c.isNameless {
		return c.tool
	}

	name, _, _ := strings.Cut(c.valueIn(c.object), ":") // a tracking ID goes on to name the object
	if c.mark == helmMark {
		name = path.Join(c.releaseNamespace(), name)
	}
	return "the " + c.tool + " " + name
}

func (c claim) releaseNamespace() string {
	return cmp.Or(c.object.GetAnnotations()["meta.helm.sh/release-namespace"], c.object.GetNamespace())
}

// outlivesRelease reports whether helm uninstall leaves the object behind, with its mark.
func (c claim) outlivesRelease() bool {
	return c.object.GetAnnotations()["helm.sh/resource-policy"] == "keep"
}

// isIn reports whether the object's manifest has the same mark, so that a deploy may have set it.
// No deploy sets another tool's field manager.
func (c claim) isIn(shipped manifests) bool {
	return c.managerPrefix == "" && slices.ContainsFunc(shipped, func(m manifest) bool {
		return m.describes(c.object) && c.valueIn(m.object) == c.valueIn(c.object)
	})
}

// isInstalled reports whether Helm's records of one release show that it is installed. They remain
// after helm uninstall --keep-history, so the latest revision decides.
func isInstalled(records []*object) bool {
	latest, status := 0, "uninstalled"
	for _, record := range records {
		if revision, err := strconv.Atoi(record.GetLabels()["version"]); err == nil && revision > latest {
			latest, status = revision, record.GetLabels()["status"]
		}
	}
	return status != "uninstalled"
}

// isDeployed reports whether the field manager of make deploy and the installer has applied a
// stored object, and no other tool has taken it over since.
func isDeployed(o *object) bool {
	_, isClaimed := claimOn(o)
	return !isClaimed && slices.ContainsFunc(o.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager == "kubectl" && entry.Operation == metav1.ManagedFieldsOperationApply
	})
}
