// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import "bytes"

// HasCARole reports whether the project uses a separate ClusterRole, webhook-ca-editor-role, for
// the permissions that let the operator write its CA bundle into webhook configurations and CRDs.
// The templates use this to decide which role a new permission goes into.
//
// Projects from earlier releases keep these permissions in the manager's role. Their overlays don't
// know about the separate role, so adding it would leak a ClusterRole into an install that should
// use only Roles.
func (p *Project) HasCARole() bool {
	if p.Config.HasWebhooks() {
		return p.Files.Has("config/rbac/webhook_ca_binding.yaml")
	}

	// The binding is only written with the first webhook. Until then, check whether the
	// cert-manager overlay knows about the role.
	name, _ := p.Kustomization("config/cert-manager")
	overlay, _ := p.Files.Read(name) // the user may have deleted the overlay
	return bytes.Contains(overlay, []byte("webhook-ca-editor-role"))
}
