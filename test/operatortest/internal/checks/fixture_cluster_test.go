// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"encoding/json"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// site is the custom resource of the scripted operator.
type site struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`

	Spec   siteSpec   `json:"spec"`
	Status siteStatus `json:"status,omitzero"`
}

type siteSpec struct {
	Account   string `json:"account,omitempty"`
	Image     string `json:"image"`
	Protected bool   `json:"protected,omitempty"`
}

type siteStatus struct {
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	Phase      string             `json:"phase,omitempty"`
}

func (s *site) DeepCopyObject() runtime.Object {
	copied := *s
	s.DeepCopyInto(&copied.ObjectMeta)
	copied.Status.Conditions = slices.Clone(s.Status.Conditions)
	return &copied
}

var (
	siteKind   = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"}
	siteSchema = apiextensionsv1.JSONSchemaProps{
		Type: "object",
		Properties: map[string]apiextensionsv1.JSONSchemaProps{
			"spec": {
				Type:     "object",
				Required: []string{"image"},
				Properties: map[string]apiextensionsv1.JSONSchemaProps{
					"account":   {Type: "string"},
					"image":     {Type: "string"},
					"protected": {Type: "boolean"},
				},
			},
		},
	}

	sampleKey = written.Key{GroupVersionKind: siteKind, NamespacedName: client.ObjectKey{Namespace: "default", Name: "main"}}

	// sampleSpec has four variants, in this order: without the account, with an invented account,
	// with an invented image, and with protection.
	sampleSpec = siteSpec{Account: "web", Image: "nginx:1"}
)

// A siteFilter selects the sites for which a script does something unusual.
type siteFilter func(*site) bool

func always(*site) bool             { return true }
func lacksAccount(s *site) bool     { return s.Spec.Account == "" }
func hasInventedImage(s *site) bool { return s.Spec.Image != sampleSpec.Image }
func isProtected(s *site) bool      { return s.Spec.Protected }
func isVariant(s *site) bool        { return s.Spec != sampleSpec }
func isUpdated(s *site) bool        { return s.Generation > 1 }
func isChangedBack(s *site) bool    { return isUpdated(s) && !isVariant(s) }
func isDeleted(s *site) bool        { return s.DeletionTimestamp != nil }
func hasStatus(s *site) bool        { return len(s.Status.Conditions) > 0 }

// named returns the metadata of an object in the sample's namespace.
func named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: sampleKey.Namespace, Name: name}
}

// newCluster returns an empty cluster in memory. It has no garbage collector.
func newCluster(siteScope apimeta.RESTScope) client.WithWatch {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(siteKind, &site{})
	scheme.AddKnownTypes(corev1.SchemeGroupVersion, &corev1.ConfigMap{}, &corev1.PersistentVolumeClaim{}, &corev1.PersistentVolume{})
	scheme.AddKnownTypes(appsv1.SchemeGroupVersion, &appsv1.StatefulSet{})

	mapper := apimeta.NewDefaultRESTMapper(nil)
	for kind := range scheme.AllKnownTypes() {
		mapper.Add(kind, apimeta.RESTScopeNamespace)
	}
	mapper.Add(siteKind, siteScope)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("PersistentVolume"), apimeta.RESTScopeRoot)

	return fake.NewClientBuilder().
		WithScheme(scheme).
		WithRESTMapper(mapper).
		WithTypeConverters(managedfields.NewDeducedTypeConverter()).
		WithStatusSubresource(&site{}).
		WithServerBehaviour(fake.Identity, fake.Generations).
		WithReturnManagedFields().
		Build()
}

// withAdmission returns a client that calls admit before each write of a site, as the API server
// calls a validating webhook. verb is "create", "update" or "delete".
func withAdmission(cluster client.WithWatch, admit func(verb string, s *site) error) client.Client {
	review := func(verb string, obj client.Object) error {
		if obj.GetObjectKind().GroupVersionKind() != siteKind {
			return nil
		}

		data, err := json.Marshal(obj)
		if err != nil {
			return err
		}
		var s site
		if err := json.Unmarshal(data, &s); err != nil {
			return err
		}
		return admit(verb, &s)
	}

	return interceptor.NewClient(cluster, interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
			if err := review("create", obj); err != nil {
				return err
			}
			return c.Create(ctx, obj, opts...)
		},
		Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			if err := c.Patch(ctx, obj, patch, client.DryRunAll); err != nil {
				return err
			}
			if err := review("update", obj); err != nil {
				return err
			}
			return c.Patch(ctx, obj, patch, opts...)
		},
		Delete: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.DeleteOption) error {
			if err := c.Get(ctx, client.ObjectKeyFromObject(obj), obj); err != nil {
				return err
			}
			if err := review("delete", obj); err != nil {
				return err
			}
			return c.Delete(ctx, obj, opts...)
		},
	})
}
