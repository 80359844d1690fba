// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"os"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The tests of this package run a client without a cache against one shared API server. Each test
// has its own namespace.

var (
	config        *rest.Config // has all permissions
	widgetKind    = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Widget"}
	configMapKind = schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"}
)

// timeout is the time limit for everything, on a busy machine.
const timeout = time.Minute

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	env := &envtest.Environment{
		CRDs: []*apiextensionsv1.CustomResourceDefinition{widgetCRD("widgets", "Widget")},
	}
	return harness.Run(m, env, func(admin *rest.Config) error {
		config = admin
		config.QPS = -1
		return nil
	})
}

// widgetCRD returns a definition with the status and scale subresources and unknown fields.
func widgetCRD(plural, kind string) *apiextensionsv1.CustomResourceDefinition {
	open := apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}
	return &apiextensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: plural + ".example.com"},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: "example.com", Scope: apiextensionsv1.NamespaceScoped,
			Names: apiextensionsv1.CustomResourceDefinitionNames{Plural: plural, Kind: kind},
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
				Name: "v1", Served: true, Storage: true,
				Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{
					Type: "object",
					Properties: map[string]apiextensionsv1.JSONSchemaProps{
						"spec": {Type: "object", Properties: map[string]apiextensionsv1.JSONSchemaProps{
							"size": {Type: "integer"}, "big": {Type: "integer", Format: "int64"}, "extra": open,
						}},
						"status": {Type: "object", Properties: map[string]apiextensionsv1.JSONSchemaProps{
							"phase": {Type: "string"}, "size": {Type: "integer"},
						}},
					},
				}},
				Subresources: &apiextensionsv1.CustomResourceSubresources{
					Status: &apiextensionsv1.CustomResourceSubresourceStatus{},
					Scale: &apiextensionsv1.CustomResourceSubresourceScale{
						SpecReplicasPath:   ".spec.size",
						StatusReplicasPath: ".status.size",
					},
				},
			}},
		},
	}
}

func newClient(t *testing.T, options client.Options) client.WithWatch {
	t.Helper()
	c, err := client.NewWithWatch(config, options)
	must(t, err)
	return c
}

// createNamespace creates a namespace. It is not deleted, because the server stops after the tests.
func createNamespace(t *testing.T, c client.Client) string {
	t.Helper()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "t-"}}
	must(t, c.Create(t.Context(), ns))
	return ns.Name
}

// kindForm creates empty objects and lists of a kind in one form: typed, unstructured or metadata.
// The only typed kind is ConfigMap.
type kindForm struct {
	name string
	kind schema.GroupVersionKind
	form apiutil.Form
}

func (k kindForm) object(ns, name string) client.Object {
	var obj client.Object
	switch k.form {
	case apiutil.Typed:
		obj = &corev1.ConfigMap{}
	case apiutil.Unstructured:
		obj = &unstructured.Unstructured{}
	default:
		obj = &metav1.PartialObjectMetadata{}
	}
	if k.form != apiutil.Typed {
		obj.GetObjectKind().SetGroupVersionKind(k.kind)
	}
	obj.SetNamespace(ns)
	obj.SetName(name)
	return obj
}

func (k kindForm) list() client.ObjectList {
	var list client.ObjectList
	switch k.form {
	case apiutil.Typed:
		return &corev1.ConfigMapList{}
	case apiutil.Unstructured:
		list = &unstructured.UnstructuredList{}
	default:
		list = &metav1.PartialObjectMetadataList{}
	}
	list.GetObjectKind().SetGroupVersionKind(apiutil.ListKind(k.kind))
	return list
}

// allForms contains the forms of a built-in kind and of a custom resource without a Go type.
var allForms = []kindForm{
	typedConfigMap,
	{name: "unstructured ConfigMap", kind: configMapKind, form: apiutil.Unstructured},
	{name: "metadata ConfigMap", kind: configMapKind, form: apiutil.Metadata},
	{name: "unstructured Widget", kind: widgetKind, form: apiutil.Unstructured},
	{name: "metadata Widget", kind: widgetKind, form: apiutil.Metadata},
}

var typedConfigMap = kindForm{name: "typed ConfigMap", kind: configMapKind, form: apiutil.Typed}

// newDeployment returns a valid Deployment with one replica and one container.
func newDeployment(ns, name string) *appsv1.Deployment {
	labels := map[string]string{"app": name}
	return &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name},
		Spec: appsv1.DeploymentSpec{
			Replicas: new(int32(1)), Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "i"}}},
			},
		},
	}
}

var must = harness.Must

// expectReason checks that err is an API error with the wanted reason.
func expectReason(t *testing.T, what string, err error, want metav1.StatusReason) {
	t.Helper()
	if got := apierrors.ReasonForError(err); got != want {
		t.Errorf("%s: got error %v with the reason %q, want %q", what, err, got, want)
	}
}

// nestedField returns the value at a path, or nil if there is none.
func nestedField(u *unstructured.Unstructured, path ...string) any {
	value, _, _ := unstructured.NestedFieldNoCopy(u.Object, path...)
	return value
}

// tooBigForFloat is 2^53+1. It would change if it passed through a float64.
const tooBigForFloat int64 = 9007199254740993

// newWidget returns a custom resource of size 1, which its scale subresource shows as replicas.
func newWidget(ns, name string) *unstructured.Unstructured {
	u := newUnstructured(widgetKind, ns, name)
	u.Object["spec"] = map[string]any{"size": int64(1), "big": tooBigForFloat}
	return u
}

func newUnstructured(kind schema.GroupVersionKind, ns, name string) *unstructured.Unstructured {
	return kindForm{kind: kind, form: apiutil.Unstructured}.object(ns, name).(*unstructured.Unstructured)
}
