// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// webhookConfigurations has the names that a project gives its webhook configurations, before
// kustomize adds a prefix or suffix.
var webhookConfigurations = []struct{ kind, name string }{
	{"MutatingWebhookConfiguration", "defaulting"},
	{"ValidatingWebhookConfiguration", "validation"},
}

// omittedWebhooks returns references to the project's webhook configurations that the manifests lack.
func (in installation) omittedWebhooks() (omitted manifests) {
	for _, b := range in.manifests.managerBindings() {
		for _, configuration := range webhookConfigurations {
			// These names have the same prefix and suffix as the operator's binding.
			name := strings.Replace(b.GetName(), managerBinding, configuration.name, 1)
			m := reference("admissionregistration.k8s.io/v1", configuration.kind, "", name)
			if !in.manifests.describe(m.object) && !omitted.describe(m.object) {
				omitted = append(omitted, m)
			}
		}
	}
	return omitted
}

// deleteDroppedWebhooks deletes the webhook configurations that an earlier deploy has applied for
// this operator. The operator no longer serves them, so they would make writes fail.
func (in installation) deleteDroppedWebhooks(ctx context.Context, bindings bindingSet) error {
	for _, o := range in.dropped {
		if !callsOnly(o, bindings.homes()) {
			continue
		}

		command := in.kubectl.line("delete", nameOf(o))
		if !isDeployed(o) {
			fmt.Printf("The manifests lack %s, but it stays, because it is not from make deploy.\n"+
				"  If the operator no longer serves its webhooks, run: %s\n", nameOf(o), command)
			continue
		}
		if err := in.kubectl.write(ctx, "delete", nameOf(o), "--ignore-not-found"); err != nil {
			return fmt.Errorf("%w\nThe API server calls webhooks that the manifests lack, so writes can fail until you run: %s", err, command)
		}
	}
	return nil
}

// callsOnly reports whether each webhook of a configuration calls a Service in one of namespaces.
func callsOnly(configuration *object, namespaces []string) bool {
	return !slices.ContainsFunc(objectsAt(configuration, "webhooks"), func(webhook *object) bool {
		namespace := textAt(webhook, "clientConfig", "service", "namespace")
		return namespace == "" || !slices.Contains(namespaces, namespace)
	})
}
