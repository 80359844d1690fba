// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keeptest

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
)

// Site is the custom resource that the tests and examples reconcile.
type Site struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Status            SiteStatus `json:"status,omitempty"`
}

// SiteStatus has the two fields that keep.Status sets, and one for the reconciler to set.
type SiteStatus struct {
	ObservedGeneration int64      `json:"observedGeneration,omitempty"`
	Conditions         Conditions `json:"conditions,omitempty"`
	Available          int        `json:"available,omitempty"`
}

// Conditions is a named slice type, which keep.Status must accept like []metav1.Condition.
type Conditions []metav1.Condition

func (s *Site) DeepCopyObject() runtime.Object {
	c := *s
	s.DeepCopyInto(&c.ObjectMeta)
	c.Status.Conditions = slices.Clone(s.Status.Conditions)
	return &c
}

// NewScheme knows Sites and the groups core and apps. Tests use Job as an unregistered kind.
func NewScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(schema.GroupVersion{Group: "example.com", Version: "v1"}, &Site{})
	utilruntime.Must(corev1.AddToScheme(scheme))
	utilruntime.Must(appsv1.AddToScheme(scheme))
	return scheme
}

// NewSite returns a new fake client, and the Site default/blog that is stored in it.
func NewSite() (client.WithWatch, *Site) {
	scheme := NewScheme()
	site := &Site{ObjectMeta: Named("blog")}
	site.Generation = 1
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(site).WithStatusSubresource(site).Build()
	return c, site
}

// Named returns the metadata of an object in the namespace "default".
func Named(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "default", Name: name} }

// Must ends the test after an error. In another goroutine, such as a worker, use expect.ErrorIs.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
