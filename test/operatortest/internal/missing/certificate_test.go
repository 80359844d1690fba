// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package missing

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/wherry-dev/wherry/internal/expect"
)

// An operator stores its webhook certificate in a Secret, and writes the CA into its webhook
// configuration. If one such request is forbidden, the advice also has the RBAC markers for
// renewing the certificate, which no test runs long enough to reveal.
func TestMarkersForTheCertificate(t *testing.T) {
	const (
		updateSecret       = `groups="",resources=secrets,namespace=system,resourceNames=cert,verbs=update`
		getAndUpdateSecret = `groups="",resources=secrets,namespace=system,resourceNames=cert,verbs=get;update`
		createSecret       = `groups="",resources=secrets,namespace=system,verbs=create`

		ownWebhooks         = "groups=g,resources=mutatingwebhookconfigurations,resourceNames=own,"
		editCAInCARole      = ownWebhooks + "roleName=webhook-ca-editor-role,verbs=get;watch;patch"
		editCAInManagerRole = ownWebhooks + "verbs=get;watch;patch"
	)
	caRoleBinding := strings.ReplaceAll(caBindingText, "\t", "")
	getWebhooks := Permission{Verb: "get", Group: "g", Resource: "mutatingwebhookconfigurations", Name: "own"}
	tests := map[string]struct {
		forbidden          Permission
		existingMarker     string
		certManagerOverlay string
		bindsCARole        bool
		want               []string
	}{
		"reading the Secret": {
			forbidden: Permission{Verb: "get", Resource: "secrets", Namespace: OwnNamespace, Name: "cert"},
			want:      []string{getAndUpdateSecret, createSecret},
		},
		"creating the Secret": {
			forbidden: Permission{Verb: "create", Resource: "secrets", Namespace: OwnNamespace},
			want:      []string{getAndUpdateSecret, createSecret},
		},
		"CA role is bound": {
			forbidden: getWebhooks, bindsCARole: true,
			want: []string{getAndUpdateSecret, createSecret, editCAInCARole},
		},
		"CA role is in the overlay, but not bound": {
			forbidden: getWebhooks, certManagerOverlay: CARole,
			want: []string{getAndUpdateSecret, createSecret, editCAInCARole, caRoleBinding},
		},
		"project without a CA role": {
			forbidden: getWebhooks,
			want:      []string{getAndUpdateSecret, createSecret, editCAInManagerRole},
		},
		"Secret can be created, but not renewed": {
			forbidden: getWebhooks, bindsCARole: true,
			existingMarker: `// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;create;patch`,
			want:           []string{updateSecret, editCAInCARole},
		},
	}
	for name, tc := range tests {
		mainGo := `MutatingWebhookConfigurations: []string{"own"},` + "\n" + tc.existingMarker
		project := read(fstest.MapFS{
			"cmd/main.go":                            {Data: []byte(mainGo)},
			"config/cert-manager/kustomization.yaml": {Data: []byte(tc.certManagerOverlay)},
		})
		install := Install{HasClusterRole: true, CertificateSecret: "cert", BindsCARole: tc.bindsCARole}

		advice := project.Permissions([]Permission{tc.forbidden}, install)

		expect.Equal(t, name, linesToPaste(advice), strings.Join(tc.want, "\n"))
	}
}
