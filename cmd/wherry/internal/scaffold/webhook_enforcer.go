// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// platformLabel is a label that AKS puts on its own namespaces. The scaffolded webhook markers use
// it to exempt those namespaces.
const platformLabel = "kubernetes.azure.com/managedby"

// claimSelectors keeps Azure Kubernetes Service (AKS) from editing the project's webhooks. AKS runs
// an admissions enforcer, which changes each webhook's namespaceSelector to exempt AKS's own
// namespaces. These edits make helm upgrade fail with a conflict, so claimSelectors turns the
// enforcer off.
//
// The setting applies to every webhook of the project. If any of them relies on the enforcer for
// that exemption, claimSelectors changes nothing, and returns advice that lists their markers.
func claimSelectors(p *project.Project, v project.Values) (advice string, err error) {
	if len(v.Webhook.Exempt) == 0 {
		return "", nil // the new webhook sets no namespaceSelector
	}

	files, err := p.GoFiles()
	if err != nil {
		return "", err
	}

	var positions []string
	for _, file := range files {
		for _, marker := range file.Markers("webhook") {
			if reachesPlatform(marker, p.Config.Own()) {
				positions = append(positions, fmt.Sprintf("%s:%d", file.Name, marker.Line))
			}
		}
	}
	if len(positions) > 0 {
		return change.Listing("If the operator will run on AKS, update these markers (see docs/platforms.md#aks in Wherry):",
			positions), nil
	}

	return "", project.Render(p, v, "webhook_enforcer")
}

// reachesPlatform reports whether the webhook that marker declares relies on the enforcer. It does
// if it could otherwise be called for one of AKS's namespaces, or for an object that AKS keeps in
// one. A webhook is safe if it exempts those namespaces itself, or handles only the project's own
// kinds and cluster-scoped built-in kinds other than Namespace.
func reachesPlatform(marker gosource.Marker, ownResources []resource.Resource) bool {
	if strings.Contains(strings.Join(marker.Values("patch"), ""), platformLabel) {
		return false
	}

	return slices.ContainsFunc(marker.Values("resources"), func(name string) bool {
		plural, _, _ := strings.Cut(name, "/")
		isOwn := slices.ContainsFunc(ownResources, func(r resource.Resource) bool {
			return r.Plural == plural && slices.Equal(marker.Values("groups"), []string{r.QualifiedGroup()})
		})

		// Assume that a third-party kind is namespaced, because the marker does not give its scope. The
		// selector also applies to Namespace objects, where it matches their own labels.
		k, isBuiltin := builtin(builtinLike(plural))
		selectorApplies := !isBuiltin || k.namespaced || k.Kind == "Namespace"
		return !isOwn && selectorApplies
	})
}
