// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/keep"
)

var pages = keep.Children{FieldOwner: "pages", Kinds: []client.ObjectList{&corev1.ConfigMapList{}}}

func page(name string) *corev1.ConfigMap { return &corev1.ConfigMap{ObjectMeta: named(name)} }

func wantPages(t *testing.T, c client.Client, want string) {
	t.Helper()
	var list corev1.ConfigMapList
	check(c.List(t.Context(), &list))
	var names []string
	for _, item := range list.Items {
		names = append(names, item.Name)
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("the ConfigMaps are %q, want %q", got, want)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want one with %q", err, text)
	}
}

func TestBadChildWritesNothing(t *testing.T) {
	with := func(m metav1.ObjectMeta) client.Object { return &corev1.ConfigMap{ObjectMeta: m} }
	for want, bad := range map[string]client.Object{
		"a child is nil":                 (*corev1.ConfigMap)(nil),
		"desired twice":                  page("good"),
		"add an empty list of it":        &corev1.Secret{ObjectMeta: named("s")},
		"cannot use generateName":        with(metav1.ObjectMeta{Namespace: "default", GenerateName: "x-"}),
		"build a new one":                with(metav1.ObjectMeta{Namespace: "default", Name: "x", ResourceVersion: "1"}),
		"only objects in that namespace": with(metav1.ObjectMeta{Namespace: "other", Name: "x"}),
		"no namespace can have":          with(metav1.ObjectMeta{Namespace: "Bad_NS", Name: "x"}),
		"already owned":                  with(metav1.ObjectMeta{Namespace: "default", Name: "x", OwnerReferences: []metav1.OwnerReference{{Name: "y", Controller: new(true)}}}),
		`child ""`:                       &unstructured.Unstructured{},
	} {
		c, site := newSite()
		check(pages.Apply(t.Context(), c, site, page("old")))
		wantError(t, pages.Apply(t.Context(), c, site, page("good"), bad), want)
		wantPages(t, c, "old")
	}
}

func TestBadSet(t *testing.T) {
	c, site := newSite()
	wantError(t, keep.Children{}.Apply(t.Context(), c, site), "FieldOwner is empty")
	wantError(t, keep.Children{FieldOwner: "x", Kinds: []client.ObjectList{nil}}.Apply(t.Context(), c, site), "Kinds[0] is nil")
	wantError(t, pages.Apply(t.Context(), c, nil), "the owner is nil")
}

func TestSetsAndOwnersAreSeparate(t *testing.T) {
	for name, behaviour := range map[string]fake.Behaviour{"no UIDs": 0, "UIDs": fake.Identity} {
		t.Run(name, func(t *testing.T) {
			ctx, a, b := t.Context(), &Site{ObjectMeta: named("a")}, &Site{ObjectMeta: named("b")}
			c := fake.NewClientBuilder().WithScheme(newScheme()).WithServerBehaviour(behaviour).Build()
			check(errors.Join(c.Create(ctx, a), c.Create(ctx, b), c.Create(ctx, page("foreign"))))
			other := keep.Children{FieldOwner: "other", Kinds: pages.Kinds}
			check(errors.Join(pages.Apply(ctx, c, a, page("a1")), other.Apply(ctx, c, a, page("a2")), pages.Apply(ctx, c, b, page("b1"))))
			wantPages(t, c, "a1 a2 b1 foreign")
			wantError(t, pages.Apply(ctx, c, a, page("b1")), "controlled by Site b")
			wantError(t, pages.Apply(ctx, c, a, page("foreign")), "not controlled by Site a")
			check(pages.Apply(ctx, c, a))
			wantPages(t, c, "a2 b1 foreign")
		})
	}
}

func TestChildOfAnEarlierOwner(t *testing.T) {
	c, site := newSite()
	site.UID = "first"
	check(pages.Apply(t.Context(), c, site, page("home")))
	site.UID = "second"
	wantError(t, pages.Apply(t.Context(), c, site, page("home")), "belongs to an earlier Site")
	check(pages.Apply(t.Context(), c, site))
	wantPages(t, c, "home")
}

func TestDeletedOwnerGetsNoNewChildren(t *testing.T) {
	c, site := newSite()
	check(pages.Apply(t.Context(), c, site, page("home")))
	site.DeletionTimestamp = new(metav1.Now())
	wantError(t, pages.Apply(t.Context(), c, site, page("home"), page("new")), "its owner is being deleted")
	wantPages(t, c, "home")
	check(pages.Apply(t.Context(), c, site))
	wantPages(t, c, "")
}

func TestFailedApplyCanBeRepeated(t *testing.T) {
	c, site := newSite()
	failing := interceptor.NewClient(c, interceptor.Funcs{
		Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
			return errors.New("no connection")
		},
	})
	selector, home := map[string]string{"app": "web"}, page("home")
	home.Labels = selector
	built := home.DeepCopy()
	wantError(t, pages.Apply(t.Context(), failing, site, home), "ConfigMap default/home: no connection")
	if !reflect.DeepEqual(home, built) {
		t.Errorf("the child has changed to %v", home)
	}
	check(pages.Apply(t.Context(), c, site, home))
	if len(selector) != 1 || len(home.Labels) != 3 {
		t.Errorf("the caller's map is %v and the labels are %v; want a new label only in the latter", selector, home.Labels)
	}
}

func TestFakeDropsEarlierFields(t *testing.T) {
	c, site := fake.NewClientBuilder().WithScheme(newScheme()).WithReturnManagedFields().Build(), &Site{ObjectMeta: named("blog")}
	old, home := page("home"), page("home")
	old.Data = map[string]string{"old": "x"}
	check(controllerutil.SetControllerReference(site, old, c.Scheme()))
	check(c.Create(t.Context(), old, client.FieldOwner(pages.FieldOwner)))
	check(pages.Apply(t.Context(), c, site, home))
	if len(home.Data) != 0 {
		t.Errorf("the data is %v, want none", home.Data)
	}
}
