// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package change

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// onStaleExemptions is the heading to print above the result of staleExemptions.
const onStaleExemptions = "Warning: these webhooks exempt the wrong namespace, so they can keep their own operator from starting.\n" +
	"kustomize takes the name from the operator's Namespace object. Do not delete that object in an overlay.\n" +
	`To leave it out, give it the annotation config.kubernetes.io/local-config: "true".`

// A webhook holds the fields of an admission webhook that name namespaces.
type webhook struct {
	Name   string
	Client struct {
		Service struct{ Namespace string }
	} `yaml:"clientConfig"`
	Selector struct {
		Expressions []struct {
			Key, Operator string
			Values        []string
		} `yaml:"matchExpressions"`
	} `yaml:"namespaceSelector"`
}

// exempts reports whether the webhook's namespaceSelector excludes namespace by name.
func (w webhook) exempts(namespace string) bool {
	for _, e := range w.Selector.Expressions {
		if e.Key == "kubernetes.io/metadata.name" && e.Operator == "NotIn" && slices.Contains(e.Values, namespace) {
			return true
		}
	}
	return false
}

// staleExemptions finds webhooks that exempt the wrong namespace, and describes each in one line.
//
// A webhook can exempt the operator's namespace, so that the operator can start while the webhook
// is down. If an overlay moves the operator out of originalNamespace, the exemption has to move
// with it. rendered is the output of the kustomization in folder.
func staleExemptions(folder, rendered, originalNamespace string) (stale []string) {
	for _, configuration := range decodeAll[struct{ Webhooks []webhook }](rendered) {
		for _, w := range configuration.Webhooks {
			if namespace := w.Client.Service.Namespace; namespace != "" && w.exempts(originalNamespace) && !w.exempts(namespace) {
				stale = append(stale, fmt.Sprintf("%s: %s exempts %s, but the operator runs in %s",
					folder, w.Name, originalNamespace, namespace))
			}
		}
	}
	return stale
}

// ShippedNamespace returns the operator's namespace in the manifests of config/default.
func ShippedNamespace(p *project.Project) (string, error) {
	name, _ := p.Kustomization(project.DefaultConfig)
	kustomization, err := p.ReadYAML(name)
	if err != nil {
		return "", err
	}

	// The manifests use the placeholder namespace "system" unless the kustomization overrides it.
	return cmp.Or(kustomization.Field("namespace"), "system"), nil
}
