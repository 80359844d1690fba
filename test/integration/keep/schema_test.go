// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// newerSite is a Site whose status does not fit the CRD: that lacks note, and requires available.
type newerSite struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Status            struct {
		Conditions []metav1.Condition `json:"conditions,omitempty"`
		Available  *int32             `json:"available"` // null while it is unset, as a list is
		Note       string             `json:"note,omitempty"`
	} `json:"status"`
}

func (s *newerSite) DeepCopyObject() runtime.Object {
	c := *s
	s.DeepCopyInto(&c.ObjectMeta)
	c.Status.Conditions = append([]metav1.Condition(nil), s.Status.Conditions...)
	if s.Status.Available != nil {
		c.Status.Available = new(*s.Status.Available)
	}
	return &c
}

func (f *fixture) readAsNewerSite() (client.Client, *newerSite) {
	newer, version := runtime.NewScheme(), schema.GroupVersion{Group: "example.com", Version: "v1"}
	newer.AddKnownTypeWithName(version.WithKind("Site"), &newerSite{})
	metav1.AddToGroupVersion(newer, version)
	c, err := client.New(cfg, client.Options{Scheme: newer})
	f.must(err)
	site := &newerSite{}
	f.must(c.Get(f.Context(), client.ObjectKeyFromObject(f.site), site))
	return c, site
}

func TestSavedFieldIsDropped(t *testing.T) {
	f := newFixture(t)
	c, site := f.readAsNewerSite()
	site.Status.Available = new(int32(0))
	f.must(keep.SaveStatus(t.Context(), c, site)) // the unknown field is not set
	for range 2 {
		site.Status.Note = "sent"
		f.wantError(keep.SaveStatus(t.Context(), c, site), "dropped status.note")
		f.equal(site.Status.Note, "")
	}
}

func TestRequiredFieldIsExplained(t *testing.T) {
	f := newFixture(t)
	c, site := f.readAsNewerSite()
	_, err := keep.Status(t.Context(), c, site, func(context.Context, *newerSite) (ctrl.Result, error) {
		return ctrl.Result{}, keep.Waiting("Early", "the work has returned early")
	})
	f.wantError(err, "available: Required value")
	f.wantError(err, "omitempty")
}
