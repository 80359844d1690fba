// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package missing

import (
	"bytes"
	"regexp"
	"slices"
)

// CARole is the name of the ClusterRole that lets the operator write the caBundle of its webhooks.
// A project's config/cert-manager overlay removes the role's rules, because cert-manager does that
// job instead.
const CARole = "webhook-ca-editor-role"

// caBindingText is the manifest that binds CARole to the operator. Its lines are indented with a
// tab, like all lines to paste in a List.
const caBindingText = `apiVersion: rbac.authorization.k8s.io/v1
	kind: ClusterRoleBinding
	metadata: {name: ` + CARole + `}
	roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: ` + CARole + `}
	subjects: [{kind: ServiceAccount, name: controller-manager, namespace: system}]`

// isForCertificate reports whether request is one that package webhook/certs sends, either to
// inject the CA or to store the webhooks' certificate in a Secret.
func (p *Project) isForCertificate(request Permission, install Install) bool {
	if request.GetsCA() {
		// Search the code too, because certs.Options may name a webhook configuration that is not
		// in the manifests yet.
		inOptions := regexp.MustCompile(`WebhookConfigurations:\s*\[\]string\{[^}]*"` + regexp.QuoteMeta(request.Name) + `"`)
		return slices.Contains(install.Trusting, request.Name) || inOptions.Match(p.code)
	}

	if install.CertificateSecret == "" || request.Group != "" || request.Resource != "secrets" || request.Namespace != OwnNamespace {
		return false
	}
	// A create request carries no name when it is authorized.
	isNamelessCreate := request.Name == "" && request.Verb == "create"
	return request.Name == install.CertificateSecret || isNamelessCreate
}

// certificateMarkers returns the RBAC markers to suggest when a request from package webhook/certs
// was not allowed. It includes the markers for renewing the certificate, because no test runs long
// enough to find out that they are missing.
func (p *Project) certificateMarkers(request Permission, install Install) (entries []entry) {
	if install.CertificateSecret != "" {
		secret := Permission{Resource: "secrets", Namespace: OwnNamespace}
		entries = p.lacking(secret, "", "create") // RBAC cannot limit this verb to a name
		secret.Name = install.CertificateSecret
		entries = append(entries, p.lacking(secret, "", "get", "update")...)
	}
	if !request.GetsCA() {
		return append(entries, p.lacking(request, "", request.Verb)...)
	}

	// Decide which role the markers name. Use CARole only if the project already binds it or mentions
	// it in its cert-manager overlay, and otherwise use the manager's role. The overlays of a
	// migrated project do not handle CARole, so it would add a ClusterRole to an installation that is
	// meant to have only Roles.
	role := ""
	if install.BindsCARole || bytes.Contains(p.text("config/cert-manager/[kK]ustomization*"), []byte(CARole)) {
		role = CARole
	}
	if role != "" && !install.BindsCARole {
		entries = append(entries, entry{section: caBinding, text: caBindingText})
	}
	return append(entries, p.lacking(request, role, request.Verb, "get", "patch", "watch")...)
}
