// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

func TestBadRules(t *testing.T) {
	set := keep.Children{FieldOwner: "x", Kinds: []client.ObjectList{&appsv1.DeploymentList{}, &corev1.PersistentVolumeClaimList{}}}
	for _, test := range []struct {
		rules []keep.Rule
		want  string
	}{
		{[]keep.Rule{"keep"}, "is not a rule"},
		{[]keep.Rule{keep.Replace, keep.Retain}, "use only one of them"},
		{[]keep.Rule{keep.Once, keep.Replace}, "use only one of them"},
		{[]keep.Rule{keep.Replace, keep.Initial("spec.replicas")}, "use only one of them"},
		{[]keep.Rule{keep.Initial("")}, "names no field"},
		{[]keep.Rule{keep.Initial("spec.Replicas")}, "names no field"},
		{[]keep.Rule{keep.Initial("spec.template.spec.containers.image")}, "names no field"},
		{[]keep.Rule{keep.Initial("spec.template.spec.containers[0].image")}, "name the whole list"},
		{[]keep.Rule{keep.Initial("metadata.labels")}, "only single labels"},
	} {
		c, site := newSite()
		wantError(t, set.Apply(t.Context(), c, site, keep.With(&appsv1.Deployment{ObjectMeta: named("x")}, test.rules...)), test.want)
	}
	c, site := newSite()
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: named("x")}
	wantError(t, set.Apply(t.Context(), c, site, keep.With(claim, keep.Replace)), "would destroy the data")
}

func TestRulesSurviveCopies(t *testing.T) {
	c, site := newSite()
	wrappedTwice := keep.With(keep.With(page("home"), keep.Retain), keep.Adopt)
	must(t, pages.Apply(t.Context(), c, site, wrappedTwice.DeepCopyObject().(client.Object)))
	must(t, pages.Apply(t.Context(), c, site))
	wantPages(t, c, "home")
}

func TestCallsInOneReconcile(t *testing.T) {
	other := keep.Children{FieldOwner: "other", Kinds: pages.Kinds}
	secrets := keep.Children{FieldOwner: pages.FieldOwner, Kinds: []client.ObjectList{&corev1.SecretList{}}}
	for name, test := range map[string]struct {
		set      keep.Children
		children []client.Object
		refused  bool
	}{
		"other children":    {pages, []client.Object{page("second")}, true},
		"more children":     {pages, []client.Object{page("first"), page("second")}, false},
		"fewer children":    {pages, nil, false},
		"the same children": {pages, []client.Object{page("first")}, false},
		"one more retained": {pages, []client.Object{page("first"), keep.With(page("second"), keep.Retain)}, false},
		"other field owner": {other, []client.Object{page("second")}, false},
		"other kinds":       {secrets, []client.Object{&corev1.Secret{ObjectMeta: named("second")}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			c, site := newSite()
			_, err := keep.Status(t.Context(), c, site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
				must(t, pages.Apply(ctx, c, site, page("first")))
				return reconcile.Result{}, test.set.Apply(ctx, c, site, test.children...)
			})
			if !test.refused {
				must(t, err)
				return
			}
			wantError(t, err, "give each call its own FieldOwner")
			wantPages(t, c, "first")
		})
	}
}
