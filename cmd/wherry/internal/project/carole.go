// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import "bytes"

// HasCARole reports whether the permissions to write the webhooks' CA belong into a ClusterRole of their own.
//
// Projects of earlier releases keep them in the manager's role. Their overlays do not know the other one, so an install with Roles
// only would get a ClusterRole.
func (p *Project) HasCARole() bool {
	if p.Config.HasWebhooks() {
		return p.Files.Has("config/rbac/webhook_ca_binding.yaml")
	}
	name, _ := p.Kustomization("config/cert-manager")
	overlay, _ := p.Files.Read(name) // the user may have deleted it
	return bytes.Contains(overlay, []byte("webhook-ca-editor-role"))
}
