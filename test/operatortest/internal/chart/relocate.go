// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"strings"
)

const (
	admissionService  = "webhooks.clientConfig.service"
	conversionService = "spec.conversion.webhook.clientConfig.service"
	namespaceLabel    = "kubernetes.io/metadata.name"
	watchFlag         = "--watch-namespaces="
)

// caAnnotations tell cert-manager the NAMESPACE/NAME of the CA for an object.
var caAnnotations = []string{"cert-manager.io/inject-ca-from", "cert-manager.io/inject-ca-from-secret"}

// references are, by kind, the paths of the maps whose field "namespace" refers to a namespace.
var references = map[string][]string{
	"RoleBinding":                      {"subjects"},
	"ClusterRoleBinding":               {"subjects"},
	"MutatingWebhookConfiguration":     {admissionService},
	"ValidatingWebhookConfiguration":   {admissionService},
	crdKind:                            {conversionService},
	"APIService":                       {"spec.service"},
	"MutatingAdmissionPolicyBinding":   {"spec.paramRef"},
	"ValidatingAdmissionPolicyBinding": {"spec.paramRef"},
}

// selectors are, by kind, the paths of the label selectors for namespaces.
var selectors = map[string][]string{
	"MutatingWebhookConfiguration":     {"webhooks.namespaceSelector"},
	"ValidatingWebhookConfiguration":   {"webhooks.namespaceSelector"},
	"NetworkPolicy":                    {"spec.ingress.from.namespaceSelector", "spec.egress.to.namespaceSelector"},
	"MutatingAdmissionPolicy":          {"spec.matchConstraints.namespaceSelector"},
	"ValidatingAdmissionPolicy":        {"spec.matchConstraints.namespaceSelector"},
	"MutatingAdmissionPolicyBinding":   {"spec.matchResources.namespaceSelector"},
	"ValidatingAdmissionPolicyBinding": {"spec.matchResources.namespaceSelector"},
}

// relocation moves objects from one namespace to another. It changes only fields that are known to refer to a namespace, so
// other text with the same letters stays.
type relocation struct{ from, to string }

func (r relocation) apply(o *object) {
	kind := o.GetKind()
	for _, path := range append([]string{"metadata"}, references[kind]...) {
		rewrite(o.Object, path, "namespace", r.name)
	}
	for _, key := range caAnnotations {
		rewrite(o.Object, "metadata.annotations", key, r.part("/", 0))
	}
	for _, path := range selectors[kind] {
		rewrite(o.Object, path+".matchLabels", namespaceLabel, r.name)
		for _, expression := range find(o.Object, path+".matchExpressions") {
			if expression["key"] == namespaceLabel {
				rewrite(expression, "", "values", r.name)
			}
		}
	}
	host := r.part(".", 1) // SERVICE.NAMESPACE.svc
	switch kind {
	case "Certificate":
		rewrite(o.Object, "spec", "dnsNames", host)
		rewrite(o.Object, "spec", "commonName", host)
	case "ServiceMonitor":
		rewrite(o.Object, "spec.namespaceSelector", "matchNames", r.name)
		rewrite(o.Object, "spec.endpoints.tlsConfig", "serverName", host)
	case "Deployment":
		rewrite(o.Object, "spec.template.spec.containers", "args", r.watched)
	}
}

func (r relocation) name(namespace string) string {
	if namespace == r.from {
		return r.to
	}
	return namespace
}

// names changes a list with commas.
func (r relocation) names(list string) string {
	names := strings.Split(list, ",")
	for i, name := range names {
		names[i] = r.name(name)
	}
	return strings.Join(names, ",")
}

// part returns a function for texts that have a namespace as one of their parts.
func (r relocation) part(separator string, index int) func(string) string {
	return func(text string) string {
		parts := strings.Split(text, separator)
		if index < len(parts) {
			parts[index] = r.name(parts[index])
		}
		return strings.Join(parts, separator)
	}
}

// watched lets the flag with the watched namespaces follow their Roles.
func (r relocation) watched(arg string) string {
	if list, ok := strings.CutPrefix(arg, watchFlag); ok {
		return watchFlag + r.names(list)
	}
	return arg
}

// rewrite changes the string, or the list of strings, that the maps at path have under key.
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
