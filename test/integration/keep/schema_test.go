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
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests are about an operator whose Go type does not match the installed CRD, as happens when
// the operator is upgraded and the CRD is not.

// newerSite is such a Go type for the kind Site.
type newerSite struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Status            struct {
		Conditions []metav1.Condition `json:"conditions,omitempty"`
		Available  *int32             `json:"available"`      // required by the CRD, but null if unset
		Note       string             `json:"note,omitempty"` // unknown to the CRD
	} `json:"status"`
}

func (s *newerSite) DeepCopyObject() runtime.Object {
	out := *s
	s.DeepCopyInto(&out.ObjectMeta)
	out.Status.Conditions = slices.Clone(s.Status.Conditions)
	if s.Status.Available != nil {
		out.Status.Available = new(*s.Status.Available)
	}
	return &out
}

// readAsNewerSite returns a client that uses newerSite, and the fixture's Site as it reads it.
func (f *fixture) readAsNewerSite() (client.Client, *newerSite) {
	newerScheme := runtime.NewScheme()
	newerScheme.AddKnownTypeWithName(siteGroupVersion.WithKind("Site"), &newerSite{})
	metav1.AddToGroupVersion(newerScheme, siteGroupVersion)
	c, err := client.New(adminConfig, client.Options{Scheme: newerScheme})
	f.must(err)

	site := &newerSite{}
	f.must(c.Get(f.Context(), client.ObjectKeyFromObject(f.site), site))
	return c, site
}

// The server silently drops an unknown field. SaveStatus reports that, every time.
func TestSavedFieldIsDropped(t *testing.T) {
	f := newFixture(t)
	c, site := f.readAsNewerSite()
	site.Status.Available = new(int32(0))
	f.must(keep.SaveStatus(t.Context(), c, site)) // succeeds while Note is unset

	for range 2 {
		site.Status.Note = "sent"
		err := keep.SaveStatus(t.Context(), c, site)

		f.wantError(err, "dropped status.note")
		expect.Equal(t, "note after the failure", site.Status.Note, "")
	}
}

// If the work returns before it has set a required field, the error suggests omitempty.
func TestRequiredFieldIsExplained(t *testing.T) {
	f := newFixture(t)
	c, site := f.readAsNewerSite()

	_, err := keep.Status(t.Context(), c, site, func(context.Context, *newerSite) (ctrl.Result, error) {
		return ctrl.Result{}, keep.Waiting("Early", "the work has returned early")
	})

	f.wantError(err, "available: Required value")
	f.wantError(err, "omitempty")
}

// An operator saves two fields before an action that must run only once, and the CRD lacks one of
// them. SaveStatus cannot know which field records the action, so it must store neither, and fail.
func TestOlderCRDNeitherSkipsNorRepeatsAnAction(t *testing.T) {
	tests := map[string]func(*newerSite) bool{
		"the CRD has the record":   func(site *newerSite) bool { return *site.Status.Available == 1 },
		"the CRD lacks the record": func(site *newerSite) bool { return site.Status.Note != "" },
	}
	for name, actionIsRecorded := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.runStatus(doNothing)) // stores available: 0
			actions := 0
			recordAndAct := func(ctx context.Context, c client.Client, site *newerSite) error {
				if actionIsRecorded(site) {
					return nil
				}
				site.Status.Available = new(int32(1))
				site.Status.Note = "sent"
				if err := keep.SaveStatus(ctx, c, site); err != nil {
					return err
				}
				actions++
				return nil
			}

			for range 3 {
				c, site := f.readAsNewerSite()
				_, err := keep.Status(t.Context(), c, site, func(ctx context.Context, site *newerSite) (ctrl.Result, error) {
					return ctrl.Result{}, recordAndAct(ctx, c, site)
				})

				f.wantError(err, "dropped status.note")
				f.wantConditions(stalled("Refused"))
				expect.Equal(t, "stored status.available", f.site.Status.Available, 0)
			}
			expect.Equal(t, "actions", actions, 0)
		})
	}
}
