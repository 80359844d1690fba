// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"encoding/pem"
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
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/webhook/conversion"
)

// gizmo is the content of a kind with three identical versions. It has the JSON tags that Wherry
// and kubebuilder generate: with omitzero, empty metadata is left out.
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

// A server-side apply may use another apiVersion than the previous one. To find the fields to
// remove, the API server then converts a fragment of the object that has no metadata. Each way of
// writing a converter must cope with that.
func TestApplyInAnotherVersion(t *testing.T) {
	typed := []runtime.Object{&gizmoV1{}, &gizmoV2{}, &gizmoV3{}}
	untyped := []runtime.Object{
		&unstructured.Unstructured{},
		&unstructured.Unstructured{},
		&unstructured.Unstructured{},
	}
	copier := func(*runtime.Scheme) (conversion.Converter, error) { return fieldCopier{}, nil }
	functions := conversion.NewHubSpokeConverter(&gizmoV1{},
		conversion.NewSpokeConverter(&gizmoV2{}, copyGizmo[*gizmoV1, *gizmoV2], copyGizmo[*gizmoV2, *gizmoV1]),
		conversion.NewSpokeConverter(&gizmoV3{}, copyGizmo[*gizmoV1, *gizmoV3], copyGizmo[*gizmoV3, *gizmoV1]))
	ways := map[string]wayToConvert{
		"methods":      {objects: typed},
		"functions":    {objects: typed, newConverter: functions},
		"converter":    {objects: typed, newConverter: copier},
		"unstructured": {objects: untyped, newConverter: copier},
	}

	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kind := schema.GroupKind{Group: name + ".example.com", Kind: "Gizmo"}
			c := way.install(t, kind)
			for _, from := range gizmoVersions {
				for _, to := range gizmoVersions {
					t.Run(from+" to "+to, func(t *testing.T) {
						changeVersion(t, c, kind.WithVersion(from), kind.WithVersion(to))
					})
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
		must(t, err)
		must(t, registry.RegisterConverter(kind, converter))
	}
	server := httptest.NewTLSServer(conversion.NewWebhookHandler(scheme, registry))
	t.Cleanup(server.Close)

	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	crd := widgetCRD(server.URL, ca)
	crd.Name, crd.Spec.Group = "gizmos."+kind.Group, kind.Group
	crd.Spec.Names = apiextensionsv1.CustomResourceDefinitionNames{Plural: "gizmos", Kind: kind.Kind}
	third := crd.Spec.Versions[1]
	third.Name = "v3"
	crd.Spec.Versions = append(crd.Spec.Versions, third)

	options := envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}}
	_, err := envtest.InstallCRDs(config, options)
	must(t, err)
	t.Cleanup(func() { must(t, envtest.UninstallCRDs(config, options)) })

	return newClient(t)
}

// changeVersion applies a manifest in one version, and then a shorter one in another. Only what the
// second one lacks may be removed.
func changeVersion(t *testing.T, c client.Client, from, to schema.GroupVersionKind) {
	apply := func(kind schema.GroupVersionKind, labels map[string]string, spec fields) *unstructured.Unstructured {
		obj := widget(kind.Version, from.Version+"-"+to.Version, spec)
		obj.SetGroupVersionKind(kind)
		obj.SetLabels(labels)
		must(t, c.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(obj),
			client.FieldOwner("gitops")))
		return obj
	}

	obj := apply(from, map[string]string{"app": "a", "old": "b"}, fields{"size": int64(1), "colour": "red"})
	t.Cleanup(func() { must(t, c.Delete(context.WithoutCancel(t.Context()), obj)) })

	// Other clients add a label, an annotation and a status, in the new version. Metadata that they
	// own in the old one would be part of the fragment.
	obj.SetGroupVersionKind(to)
	byOthers := client.RawPatch(types.MergePatchType,
		[]byte(`{"metadata":{"labels":{"team":"c"},"annotations":{"note":"d"}}}`))
	must(t, c.Patch(t.Context(), obj, byOthers))
	setReady := client.RawPatch(types.MergePatchType, []byte(`{"status":{"ready":true}}`))
	must(t, c.Status().Patch(t.Context(), obj, setReady))

	// The new manifest drops the label "old" and the colour. A second apply changes nothing more.
	for range 2 {
		after := apply(to, map[string]string{"app": "a"}, fields{"size": int64(2)})

		expect.Equal(t, "labels", after.GetLabels(), map[string]string{"app": "a", "team": "c"})
		expect.Equal(t, "annotations", after.GetAnnotations(), map[string]string{"note": "d"})
		expect.Equal[any](t, "spec", after.Object["spec"], fields{"size": int64(2)})
		expect.Equal[any](t, "status", after.Object["status"], fields{"ready": true})
		expect.Equal(t, "UID", after.GetUID(), obj.GetUID())
	}
}
