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

// claimSelectors turns off the AKS admissions enforcer, whose edits to each webhook's
// namespaceSelector make helm upgrade fail with a conflict.
//
// The setting applies to every webhook of the project. If any webhook relies on the enforcer to
// exempt the AKS namespaces, claimSelectors changes nothing and returns advice instead.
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

// reachesPlatform reports whether, without the enforcer, the webhook that marker declares could be
// called for an AKS namespace or for an object that AKS keeps in one.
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
