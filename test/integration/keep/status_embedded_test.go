// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// pointerSite is a Go type for the kind Site whose conditions lie behind an embedded pointer.
type pointerSite struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Status            struct {
		*SiteStatus `json:",inline"`
	} `json:"status"`
}

func (s *pointerSite) DeepCopyObject() runtime.Object {
	out := *s
	s.DeepCopyInto(&out.ObjectMeta)
	if s.Status.SiteStatus != nil {
		out.Status.SiteStatus = new(*s.Status.SiteStatus)
		out.Status.Conditions = slices.Clone(s.Status.Conditions)
	}
	return &out
}

// The response to a write replaces the embedded struct. The conditions must go into the new one.
func TestConditionsBehindAPointerAreSetAfterAWrite(t *testing.T) {
	f := newFixture(t)
	f.must(f.runStatus(doNothing))
	pointerScheme := runtime.NewScheme()
	pointerScheme.AddKnownTypeWithName(siteGroupVersion.WithKind("Site"), &pointerSite{})
	metav1.AddToGroupVersion(pointerScheme, siteGroupVersion)
	c, err := client.New(adminConfig, client.Options{Scheme: pointerScheme})
	f.must(err)
	site := &pointerSite{}
	f.must(c.Get(t.Context(), client.ObjectKeyFromObject(f.site), site))

	_, err = keep.Status(t.Context(), c, site, func(ctx context.Context, site *pointerSite) (ctrl.Result, error) {
		site.Status.Phase = "Migrating"
		f.must(keep.SaveStatus(ctx, c, site))
		return ctrl.Result{}, keep.Waiting("Migrating", "the data is being copied")
	})

	f.must(err)
	f.wantConditions(reconciling("Migrating"))
}
