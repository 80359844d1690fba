// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"fmt"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// keepExempt makes sure that the operator's namespace stays exempt from its webhooks when an
// overlay or the user changes that namespace.
//
// The webhook markers contain the namespace's current name. keepExempt tells kustomize that this
// name refers to the Namespace object, so that kustomize renames both together.
//
// The markers could have used kubebuilder's usual placeholder, "system". However, kustomize would
// silently leave the placeholder in place if an overlay deleted the Namespace or included a second
// operator.
func keepExempt(p *project.Project, v project.Values) error {
	if len(v.Webhook.Exempt) == 0 {
		return nil
	}

	const dir, referenceFile = "config/webhook", "namespace_reference.yaml"
	templates := []string{"webhook_namespace"}
	if !p.Files.Has(dir + "/" + referenceFile) {
		templates = append(templates, "webhook_reference")
	}
	err := project.Render(p, v, templates...)
	if err != nil {
		return err
	}

	err = p.EditKustomization(dir, func(k yamlsource.Kustomization) error { return k.AddConfiguration(referenceFile) })
	if err != nil {
		return err
	}
	return checkSelectors(p)
}

// checkSelectors rejects a config/namespaces overlay that replaces each webhook's entire
// namespaceSelector, which would remove the exemption.
func checkSelectors(p *project.Project) error {
	name, exists := p.Kustomization(project.NamespacesConfig)
	if !exists {
		return nil
	}

	const target = "webhooks.*.namespaceSelector"
	file, err := p.ReadYAML(name)
	if err != nil {
		return err
	}
	for line, value := range file.Texts() {
		if value == target {
			return fmt.Errorf("%s:%d would remove the exemption of the operator's namespace from the webhooks: "+
				"run wherry add namespaces again, and then rerun this command", name, line)
		}
	}
	return nil
}
