// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"io"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

func TestControllerForAKindOfKubernetes(t *testing.T) {
	t.Setenv("CONTROLLER_GEN", "true")
	dir := written(t, checkout(t), backup)
	for _, kind := range []string{"Ingress", "NetworkPolicy", "Secret", "StorageClass"} {
		must(t, Add(t.Context(), io.Discard, dir, Controller(t.Context(), io.Discard, Foreign{Kind: kind})))
	}
	must(t, Add(t.Context(), io.Discard, dir, Version("Backup", "v1")))
	files := contents(t, dir)
	wantIn(t, files, "cmd/main.go", `networkingv1 "k8s.io/api/networking/v1"`, "networkingv1.AddToScheme", "corev1.AddToScheme", "IngressReconciler",
		`otherstoragev1 "k8s.io/api/storage/v1"`, "\tstoragev1 \""+backup.Module)
	wantIn(t, files, "internal/controller/ingress_controller.go", "groups=networking.k8s.io,resources=ingresses,verbs=get;list;watch", "For(&networkingv1.Ingress{})")
	wantIn(t, files, "internal/controller/secret_controller.go", `groups="",resources=secrets,`, "builder.OnlyMetadata")
	wantIn(t, files, "PROJECT", "kind: Ingress\n  path: k8s.io/api/networking/v1")
	_, hasPrerequisites := files["test/prerequisites/"]
	if got := Kinds(dir); len(got) != 1 || hasPrerequisites {
		t.Errorf("the project defines %v, or has a CRD for a kind of Kubernetes", got)
	}
}

func TestControllerForAKindOfAnotherModule(t *testing.T) {
	t.Setenv("CONTROLLER_GEN", "true")
	from := checkout(t)
	dir := written(t, from, backup)
	const other = origin.Root + "/examples/operator"
	must(t, from.PinFile(dir))
	_, err := tool.Run(t.Context(), dir, "go", "mod", "edit", "-replace", other+"="+filepath.Join(from.Checkout, "examples", "operator"),
		"-replace", origin.Root+"="+from.Checkout, "-replace", origin.Test+"="+filepath.Join(from.Checkout, "test")) // the example requires a release
	must(t, err)

	before := contents(t, dir)
	err = Add(t.Context(), io.Discard, dir, Controller(t.Context(), io.Discard, Foreign{Kind: "Site", Package: other + "/api/v1alpha1"}))
	if wantLine(t, err, "it has Website"); !maps.Equal(contents(t, dir), before) {
		t.Error("a refused command has changed files")
	}

	must(t, Add(t.Context(), io.Discard, dir, Controller(t.Context(), io.Discard, Foreign{Kind: "Website", Package: other + "/api/v1alpha1", Plural: "sites", ClusterScoped: true})))
	files := contents(t, dir)
	wantIn(t, files, "internal/controller/website_controller.go", "groups=web.example.com,resources=sites,", "For(&webv1alpha1.Website{})")
	wantIn(t, files, "test/prerequisites/web.example.com_sites.yaml", "name: sites.web.example.com", "scope: Cluster", "- name: v1alpha1")
	wantIn(t, files, "go.mod", "\t"+other+" v0.0.0-00010101000000-000000000000\n")
	wantIn(t, files, "PROJECT", "external: true")
}

func TestControllerRefusesBadInput(t *testing.T) {
	dir := written(t, checkout(t), backup)
	edit(t, dir, "vendor/modules.txt", "", "# none")
	before := contents(t, dir)
	for want, f := range map[string]Foreign{
		"like Ingress":             {Kind: "ingress"},
		"write Ingress":            {Kind: "Ingresses"},
		"write ConfigMap":          {Kind: "Configmap"},
		"with --package":           {Kind: "Certificate"},
		"has a controller already": {Kind: "Backup"},
		"not an import path":       {Kind: "Certificate", Package: `a.io/b"c`},
		"write only its name":      {Kind: "networking.k8s.io/v1/Ingress"},
		"leave them out":           {Kind: "Ingress", ClusterScoped: true},
		"vendor lacks":             {Kind: "Ingress"},
	} {
		wantLine(t, Add(t.Context(), io.Discard, dir, Controller(t.Context(), io.Discard, f)), want)
	}
	if !maps.Equal(contents(t, dir), before) {
		t.Error("files were changed")
	}
	if err := CheckNotBuiltin("Ingress"); CheckNotBuiltin("Backup") != nil || err == nil || !strings.Contains(err.Error(), "wherry add controller Ingress") {
		t.Errorf("a second Ingress: %v", err)
	}
}
