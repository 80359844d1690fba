// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// scaleTestSource is a test file for the generated project. It sends the requests of kubectl scale
// as a user who has only the project's editor role.
const scaleTestSource = `package e2e

import (
	"testing"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"

	"example.com/vault/api/v1alpha1"
)

func TestScale(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme, rbacv1.AddToScheme, autoscalingv1.AddToScheme)
	obj := readSample(t, "storage_v1alpha1_vault.yaml", &v1alpha1.Vault{})
	must(t, operator.Create(t.Context(), obj))

	binding := &rbacv1.ClusterRoleBinding{
		RoleRef:  rbacv1.RoleRef{Kind: "ClusterRole", Name: "vault-vault-editor-role"},
		Subjects: []rbacv1.Subject{{Kind: "User", Name: "editor"}},
	}
	binding.Name = "editor"
	must(t, operator.Create(t.Context(), binding))

	config := rest.CopyConfig(operator.Config)
	config.Impersonate.UserName = "editor"
	editor, err := client.New(config, client.Options{Scheme: operator.Scheme()})
	must(t, err)
	operator.Eventually(t, func() error { return editor.Get(t.Context(), client.ObjectKeyFromObject(obj), obj) })

	scale := &autoscalingv1.Scale{}
	must(t, editor.SubResource("scale").Get(t.Context(), obj, scale))
	scale.ResourceVersion = "" // the operator writes the status meanwhile
	must(t, editor.SubResource("scale").Update(t.Context(), obj, client.WithSubResourceBody(scale)))
	patch := client.RawPatch(types.MergePatchType, []byte("{\"spec\":{\"replicas\":3}}"))
	must(t, editor.SubResource("scale").Patch(t.Context(), obj, patch, client.WithSubResourceBody(scale)))
	if scale.Spec.Replicas != 3 {
		t.Errorf("got %d replicas, want 3", scale.Spec.Replicas)
	}
}
`

// Markers that kubebuilder users commonly add must work with a project's roles and conversion
// tests. The kind Vault gets a field with a default, the scale subresource and a second version.
func TestHabitsFromKubebuilder(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and testing it four times takes minutes")
	}
	t.Parallel()

	dir := newProject(t, "vault", "--module example.com/vault --group storage.example.com --kind Vault")
	typesFile := filepath.Join(dir, "api/v1alpha1/vault_types.go")
	insertAfter(t, typesFile, "VaultSpec struct {",
		"\n// +kubebuilder:default=80\nPort int32 `json:\"port,omitempty\"`")
	insertAfter(t, typesFile, "VaultStatus struct {",
		"\n// +optional\nReadyPods int32 `json:\"readyPods\"`")
	insertAfter(t, typesFile, "subresource:status",
		"\n// +kubebuilder:subresource:scale:specpath=.spec.replicas,statuspath=.status.readyPods")
	write(t, filepath.Join(dir, "test/e2e/scale_test.go"), scaleTestSource)
	shell(t, dir, "../wherry add version Vault v1; go test -vet=off -c -o bin/e2e ./test/e2e")
	e2eDir := filepath.Join(dir, "test/e2e")

	t.Run("an editor can scale", func(t *testing.T) {
		shell(t, e2eDir, "../../bin/e2e -test.run TestScale")
	})
	t.Run("a default is no difference", func(t *testing.T) {
		// The server adds port: 80, which the conversion test must not report as a change.
		shell(t, e2eDir, "../../bin/e2e -test.run Conversion")
	})

	// Generate the CRD while the field has another tag. The conversion webhook then keeps the port,
	// but the server drops it because the stored version's schema lacks it.
	replaceIn(t, filepath.Join(dir, "config/samples/storage_v1_vault.yaml"), "replicas: 2", "port: 8080")
	const portTag = `json:"port,omitempty"`
	staleCRDs := []struct{ name, tag, want string }{
		{name: "a lost field is noticed", tag: `json:"-"`, want: "sent map[port:8080], got "},
		{name: "a renamed field is noticed", tag: `json:"other,omitempty"`, want: "spec.other is lost"},
	}
	for _, tc := range staleCRDs {
		t.Run(tc.name, func(t *testing.T) {
			replaceIn(t, typesFile, portTag, tc.tag)
			shell(t, dir, "make generate")
			replaceIn(t, typesFile, tc.tag, portTag)

			cmd := exec.CommandContext(t.Context(), filepath.Join(dir, "bin/e2e"), "-test.run", "Conversion")
			cmd.Dir = e2eDir
			output, _ := cmd.CombinedOutput() // the text tells how the test has ended

			contains(t, string(output), "--- FAIL: TestVaultConversion_v1", tc.want)
		})
	}
}
