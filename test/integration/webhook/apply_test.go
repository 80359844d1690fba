// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	hubs "github.com/wherry-dev/wherry/client/conversion"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook/conversion"
)

// gizmo has the tags that Wherry and kubebuilder write. With omitzero, empty metadata is left out of the JSON.
type gizmo struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`
	Spec              struct {
		Size   int    `json:"size,omitempty"`
		Colour string `json:"colour,omitempty"`
	} `json:"spec"`
	Status widgetStatus `json:"status,omitzero"`
}

// The first version is the hub.
type (
	gizmoV1 struct{ gizmo }
	gizmoV2 struct{ gizmo }
	gizmoV3 struct{ gizmo }
)

func (g *gizmoV1) DeepCopyObject() runtime.Object { return &gizmoV1{g.clone()} }
func (g *gizmoV2) DeepCopyObject() runtime.Object { return &gizmoV2{g.clone()} }
func (g *gizmoV3) DeepCopyObject() runtime.Object { return &gizmoV3{g.clone()} }

func (g *gizmo) clone() gizmo {
	c := *g
	c.ObjectMeta = *g.DeepCopy()
	return c
}

func (*gizmoV1) Hub() {}

func (g *gizmo) ConvertTo(hub hubs.Hub) error {
	hub.(*gizmoV1).gizmo = *g
	return nil
}

func (g *gizmo) ConvertFrom(hub hubs.Hub) error {
	*g = hub.(*gizmoV1).gizmo
	return nil
}

// fieldCopier is a Converter that knows no Go types.
type fieldCopier struct{}

func (fieldCopier) ConvertObject(_ context.Context, src, dst runtime.Object) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(src)
	if err != nil {
		return err
	}
	return runtime.DefaultUnstructuredConverter.FromUnstructured(fields, dst)
}

func copyGizmo[Src, Dst client.Object](ctx context.Context, src Src, dst Dst) error {
	return fieldCopier{}.ConvertObject(ctx, src, dst)
}

var gizmoVersions = []string{"v1", "v2", "v3"}

// TestApplyInAnotherVersion changes the apiVersion of a labelled manifest that is applied server-side. To find the fields that the manifest
// no longer has, the API server then converts a fragment of the object that lacks the metadata.
func TestApplyInAnotherVersion(t *testing.T) {
	typed := []runtime.Object{&gizmoV1{}, &gizmoV2{}, &gizmoV3{}}
	untyped := []runtime.Object{&unstructured.Unstructured{}, &unstructured.Unstructured{}, &unstructured.Unstructured{}}
	copier := func(*runtime.Scheme) (conversion.Converter, error) { return fieldCopier{}, nil }
	functions := conversion.NewHubSpokeConverter(&gizmoV1{},
		conversion.NewSpokeConverter(&gizmoV2{}, copyGizmo[*gizmoV1, *gizmoV2], copyGizmo[*gizmoV2, *gizmoV1]),
		conversion.NewSpokeConverter(&gizmoV3{}, copyGizmo[*gizmoV1, *gizmoV3], copyGizmo[*gizmoV3, *gizmoV1]))
	for name, way := range map[string]wayToConvert{
		"methods":      {typed, nil},
		"functions":    {typed, functions},
		"converter":    {typed, copier},
		"unstructured": {untyped, copier},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kind := schema.GroupKind{Group: name + ".example.com", Kind: "Gizmo"}
			c := way.install(t, kind)
			for _, from := range gizmoVersions {
				for _, to := range gizmoVersions {
					t.Run(from+" to "+to, func(t *testing.T) { changeVersion(t, c, kind.WithVersion(from), kind.WithVersion(to)) })
				}
			}
		})
	}
}

// A wayToConvert is one of the ways in which a program tells the webhook how to convert a kind.
type wayToConvert struct {
	objects      []runtime.Object                                    // one for each of gizmoVersions
	newConverter func(*runtime.Scheme) (conversion.Converter, error) // nil for the methods of the objects
}

// install serves the conversions of a kind until the test ends, and installs its CRD.
func (w wayToConvert) install(t *testing.T, kind schema.GroupKind) client.Client {
	scheme, registry := runtime.NewScheme(), conversion.NewRegistry()
	for i, version := range gizmoVersions {
		scheme.AddKnownTypeWithName(kind.WithVersion(version), w.objects[i])
	}
	if w.newConverter != nil {
		converter, err := w.newConverter(scheme)
		harness.Must(t, err)
		harness.Must(t, registry.RegisterConverter(kind, converter))
	}
	server := httptest.NewTLSServer(conversion.NewWebhookHandler(scheme, registry))
	t.Cleanup(server.Close)

	crd := widgetCRD(server.URL, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	crd.Name, crd.Spec.Group = "gizmos."+kind.Group, kind.Group
	crd.Spec.Names = apiextensionsv1.CustomResourceDefinitionNames{Plural: "gizmos", Kind: kind.Kind}
	third := crd.Spec.Versions[1]
	third.Name = "v3"
	crd.Spec.Versions = append(crd.Spec.Versions, third)
	options := envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}}
	_, err := envtest.InstallCRDs(config, options)
	harness.Must(t, err)
	t.Cleanup(func() { harness.Must(t, envtest.UninstallCRDs(config, options)) })

	c, err := client.New(config, client.Options{})
	harness.Must(t, err)
	return c
}

// changeVersion applies a manifest in one version, and then a shorter one in another. Only what the second one lacks may be removed.
func changeVersion(t *testing.T, c client.Client, from, to schema.GroupVersionKind) {
	apply := func(kind schema.GroupVersionKind, labels map[string]string, spec map[string]any) *unstructured.Unstructured {
		obj := widget(kind.Version, from.Version+"-"+to.Version, spec)
		obj.SetGroupVersionKind(kind)
		obj.SetLabels(labels)
		harness.Must(t, c.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(obj), client.FieldOwner("gitops")))
		return obj
	}
	obj := apply(from, map[string]string{"app": "a", "old": "b"}, map[string]any{"size": int64(1), "colour": "red"})
	t.Cleanup(func() { harness.Must(t, c.Delete(context.WithoutCancel(t.Context()), obj)) })
	// Others write in the new version. Metadata that they own in the old one would be part of the fragment.
	obj.SetGroupVersionKind(to)
	byOthers := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"team":"c"},"annotations":{"note":"d"}}}`))
	harness.Must(t, c.Patch(t.Context(), obj, byOthers))
	harness.Must(t, c.Status().Patch(t.Context(), obj, client.RawPatch(types.MergePatchType, []byte(`{"status":{"ready":true}}`))))

	const want = "map[app:a team:c] map[note:d] map[size:2] map[ready:true]"
	for range 2 {
		after := apply(to, map[string]string{"app": "a"}, map[string]any{"size": int64(2)})
		got := fmt.Sprint(after.GetLabels(), after.GetAnnotations(), after.Object["spec"], after.Object["status"])
		if got != want || after.GetUID() != obj.GetUID() {
			t.Errorf("got %s with the UID %s, want %s with %s", got, after.GetUID(), want, obj.GetUID())
		}
	}
}
