// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"regexp"
	"strings"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

const (
	// The paths of the Service reference in a webhook configuration and in a CRD.
	admissionService  = "webhooks.clientConfig.service"
	conversionService = "spec.conversion.webhook.clientConfig.service"

	namespaceLabel = "kubernetes.io/metadata.name"
)

// caAnnotations are the annotations that ask cert-manager to inject a CA into an object. Their
// values have the form NAMESPACE/NAME.
var caAnnotations = []string{"cert-manager.io/inject-ca-from", "cert-manager.io/inject-ca-from-secret"}

// referencePaths lists, for each kind, the paths of references to other objects. Each reference has
// a "namespace" field.
var referencePaths = map[string][]string{
	"RoleBinding":                      {"subjects"},
	"ClusterRoleBinding":               {"subjects"},
	"MutatingWebhookConfiguration":     {admissionService},
	"ValidatingWebhookConfiguration":   {admissionService},
	crdKind:                            {conversionService},
	"APIService":                       {"spec.service"},
	"MutatingAdmissionPolicyBinding":   {"spec.paramRef"},
	"ValidatingAdmissionPolicyBinding": {"spec.paramRef"},
}

// selectorPaths lists, for each kind, the paths of the label selectors that select namespaces.
var selectorPaths = map[string][]string{
	"MutatingWebhookConfiguration":     {"webhooks.namespaceSelector"},
	"ValidatingWebhookConfiguration":   {"webhooks.namespaceSelector"},
	"NetworkPolicy":                    {"spec.ingress.from.namespaceSelector", "spec.egress.to.namespaceSelector"},
	"MutatingAdmissionPolicy":          {"spec.matchConstraints.namespaceSelector"},
	"ValidatingAdmissionPolicy":        {"spec.matchConstraints.namespaceSelector"},
	"MutatingAdmissionPolicyBinding":   {"spec.matchResources.namespaceSelector"},
	"ValidatingAdmissionPolicyBinding": {"spec.matchResources.namespaceSelector"},
}

// A relocation moves objects from one namespace to another. It changes only fields that are known
// to refer to a namespace, and leaves alone any other text that happens to contain the name.
type relocation struct{ from, to string }

// apply rewrites, in place, the namespace of o and its references to r.from.
func (r relocation) apply(o *object) {
	kind := o.GetKind()
	for _, path := range append([]string{"metadata"}, referencePaths[kind]...) {
		rewrite(o.Object, path, "namespace", r.name)
	}
	for _, key := range caAnnotations {
		rewrite(o.Object, "metadata.annotations", key, r.part("/", 0))
	}

	// A selector can pick a namespace by name, through the label that the API server puts on every
	// namespace.
	for _, path := range selectorPaths[kind] {
		rewrite(o.Object, path+".matchLabels", namespaceLabel, r.name)
		for _, expression := range find(o.Object, path+".matchExpressions") {
			if expression["key"] == namespaceLabel {
				rewrite(expression, "", "values", r.name)
			}
		}
	}

	relocateHost := r.part(".", 1) // SERVICE.NAMESPACE.svc
	switch kind {
	case "Certificate":
		rewrite(o.Object, "spec", "dnsNames", relocateHost)
		rewrite(o.Object, "spec", "commonName", relocateHost)
	case "ServiceMonitor":
		rewrite(o.Object, "spec.namespaceSelector", "matchNames", r.name)
		rewrite(o.Object, "spec.endpoints.tlsConfig", "serverName", relocateHost)
	case "Deployment":
		// The operator must watch the namespaces that its Roles end up in.
		for _, container := range workload.Containers(o) {
			rewriteFlag(container, workload.WatchFlag, r.names)
		}
	}
}

// name maps r.from to r.to, and returns any other namespace unchanged.
func (r relocation) name(namespace string) string {
	if namespace == r.from {
		return r.to
	}
	return namespace
}

// listItem matches a name in the comma- or space-separated value of --watch-namespaces.
var listItem = regexp.MustCompile(`[^,\s]+`)

// names relocates each namespace in a list.
func (r relocation) names(list string) string {
	return listItem.ReplaceAllStringFunc(list, r.name)
}

// part returns a function that splits a string at separator, and relocates the namespace at the
// given index.
func (r relocation) part(separator string, index int) func(string) string {
	return func(text string) string {
		parts := strings.Split(text, separator)
		if index < len(parts) {
			parts[index] = r.name(parts[index])
		}
		return strings.Join(parts, separator)
	}
}

// rewrite applies change to the value of key in each map at path. The value may be a string or a
// list of strings. An empty path means root itself.
func rewrite(root fields, path, key string, change func(string) string) {
	for _, f := range find(root, path) {
		switch value := f[key].(type) {
		case string:
			f[key] = change(value)
		case []any:
			for i, item := range value {
				if text, ok := item.(string); ok {
					value[i] = change(text)
				}
			}
		}
	}
}
