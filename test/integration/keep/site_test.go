// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

var siteGroupVersion = schema.GroupVersion{Group: "example.com", Version: "v1"}

// Site is the custom resource that the tests use as an owner. It describes a small web site. Its
// CRD is testdata/sites.yaml.
type Site struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              SiteSpec   `json:"spec,omitempty"`
	Status            SiteStatus `json:"status,omitempty"`
}

// SiteSpec is the desired state of a Site.
type SiteSpec struct {
	Image string            `json:"image,omitempty"` // of the web server
	Pages map[string]string `json:"pages,omitempty"` // the text of each page, by its name
}

// SiteStatus is the observed state of a Site. keep.Status maintains the first two fields.
type SiteStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`

	// Available is the number of available pods. The CRD requires it, even if it is zero.
	Available int32 `json:"available"`
	// Address is optional, and can have any value.
	Address string `json:"address,omitempty"`
	// Phase is optional. The CRD allows only Running and Migrating.
	Phase string `json:"phase,omitempty"`
}

// SiteList is a list of Sites.
type SiteList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Site `json:"items"`
}

func (s *Site) DeepCopy() *Site {
	out := *s
	out.ObjectMeta = *s.ObjectMeta.DeepCopy()
	out.Spec.Pages = maps.Clone(s.Spec.Pages)
	out.Status.Conditions = slices.Clone(s.Status.Conditions)
	return &out
}

func (s *Site) DeepCopyObject() runtime.Object { return s.DeepCopy() }

func (l *SiteList) DeepCopyObject() runtime.Object {
	out := *l
	out.Items = slices.Clone(l.Items)
	for i := range out.Items {
		out.Items[i] = *l.Items[i].DeepCopy()
	}
	return &out
}
