// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/internal/applied"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

var pages = keep.Children{FieldOwner: "pages", Kinds: []client.ObjectList{&corev1.ConfigMapList{}}}

func page(name string) *corev1.ConfigMap { return &corev1.ConfigMap{ObjectMeta: named(name)} }

func wantPages(t *testing.T, c client.Client, want string) {
	t.Helper()
	var list corev1.ConfigMapList
	must(t, c.List(t.Context(), &list))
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
		"read or applied before":         with(metav1.ObjectMeta{Namespace: "default", Name: "x", UID: "1"}),
		"may not contain '/'":            page("a/b"),
		"build a new one":                with(metav1.ObjectMeta{Namespace: "default", Name: "x", ResourceVersion: "1"}),
		"only objects in that namespace": with(metav1.ObjectMeta{Namespace: "other", Name: "x"}),
		"no namespace can have":          with(metav1.ObjectMeta{Namespace: "Bad_NS", Name: "x"}),
		"already owned":                  with(metav1.ObjectMeta{Namespace: "default", Name: "x", OwnerReferences: []metav1.OwnerReference{{Name: "y", Controller: new(true)}}}),
		`child ""`:                       &unstructured.Unstructured{},
	} {
		c, site := newSite()
		must(t, pages.Apply(t.Context(), c, site, page("old")))
		wantError(t, pages.Apply(t.Context(), c, site, page("good"), bad), want)
		wantPages(t, c, "old")
	}
}

func TestBadSet(t *testing.T) {
	c, site := newSite()
	wantError(t, keep.Children{}.Apply(t.Context(), c, site), "FieldOwner is empty")
	wantError(t, keep.Children{FieldOwner: "x", Kinds: []client.ObjectList{nil}}.Apply(t.Context(), c, site), "Kinds[0] is nil")
	wantError(t, pages.Delete(t.Context(), c, &batchv1.Job{}), "delete children: the owner: no kind")
	wantError(t, keep.Children{FieldOwner: "x", Kinds: []client.ObjectList{&batchv1.JobList{}}}.Apply(t.Context(), c, site), "[0]: no kind")
	wantError(t, pages.Apply(t.Context(), c, nil), "the owner is nil")
}

func TestSetsAndOwnersAreSeparate(t *testing.T) {
	for name, behaviour := range map[string]fake.Behaviour{"no UIDs": 0, "UIDs": fake.Identity} {
		t.Run(name, func(t *testing.T) {
			ctx, a, b := t.Context(), &Site{ObjectMeta: named("a")}, &Site{ObjectMeta: named("b")}
			c := fake.NewClientBuilder().WithScheme(newScheme()).WithServerBehaviour(behaviour).Build()
			must(t, errors.Join(c.Create(ctx, a), c.Create(ctx, b), c.Create(ctx, page("foreign"))))
			other := keep.Children{FieldOwner: "other", Kinds: pages.Kinds}
			must(t, errors.Join(pages.Apply(ctx, c, a, page("a1")), other.Apply(ctx, c, a, page("a2")), pages.Apply(ctx, c, b, page("b1"))))
			wantPages(t, c, "a1 a2 b1 foreign")
			wantError(t, pages.Apply(ctx, c, a, page("b1")), "controlled by Site b")
			wantError(t, pages.Apply(ctx, c, a, page("foreign")), "not controlled by Site a")
			must(t, pages.Apply(ctx, c, a))
			wantPages(t, c, "a2 b1 foreign")
		})
	}
}

func TestChildOfAnEarlierOwner(t *testing.T) {
	c, site := newSite()
	site.UID = "first"
	must(t, pages.Apply(t.Context(), c, site, page("home")))
	site.UID = "second"
	wantError(t, pages.Apply(t.Context(), c, site, page("home")), "belongs to an earlier Site")
	must(t, pages.Apply(t.Context(), c, site))
	wantPages(t, c, "home")
}

func TestDeletedOwnerGetsNoNewChildren(t *testing.T) {
	c, site := newSite()
	must(t, pages.Apply(t.Context(), c, site, page("home")))
	site.DeletionTimestamp = new(metav1.Now())
	wantError(t, pages.Apply(t.Context(), c, site, page("home"), page("new")), "its owner is being deleted")
	wantPages(t, c, "home")
	must(t, pages.Apply(t.Context(), c, site))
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
	must(t, pages.Apply(t.Context(), c, site, home))
	if len(selector) != 1 || len(home.Labels) != 3 {
		t.Errorf("the caller's map is %v and the labels are %v; want a new label only in the latter", selector, home.Labels)
	}
}

func TestFakeDropsEarlierFields(t *testing.T) {
	c, site := fake.NewClientBuilder().WithScheme(newScheme()).WithReturnManagedFields().Build(), &Site{ObjectMeta: named("blog")}
	old, home := page("home"), page("home")
	old.Data = map[string]string{"old": "x"}
	must(t, controllerutil.SetControllerReference(site, old, c.Scheme()))
	must(t, c.Create(t.Context(), old, client.FieldOwner(pages.FieldOwner)))
	must(t, pages.Apply(t.Context(), c, site, home))
	if len(home.Data) != 0 {
		t.Errorf("the data is %v, want none", home.Data)
	}
}

func TestChildHasOnlyItsFieldsAndMarks(t *testing.T) {
	withRig(t, "a Service", func(r *rig) {
		web := &corev1.Service{ObjectMeta: named("web"), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
		r.must(r.apply(web))
		want := metav1.NewControllerRef(r.site, schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"})

		expect.Equal(r.t, "controller", metav1.GetControllerOf(web), want)
		expect.Equal(r.t, "annotations", len(web.Annotations), 0)
		expect.Equal(r.t, "field manager", web.ManagedFields[0].Manager, "site")
		expect.Contains(r.t, "the apply", r.patches["apply"], `"spec":{"ports":[{"port":80}]}}`)
	})
	withRig(t, "retained, with a reference from the program", func(r *rig) {
		home := objectOf(r.t, `"apiVersion":"v1","kind":"ConfigMap","metadata":{"namespace":"default","name":"home","annotations":{}}`)
		r.must(controllerutil.SetControllerReference(r.site, home, r.Scheme()))

		r.must(r.apply(keep.With(home, keep.Retain)))

		r.wantOwners(home)
		if body := r.patches["apply"]; strings.Contains(body, "annotations") {
			r.t.Errorf("the apply is %s, want no annotations", body)
		}
	})
}

func TestOnlyACleanUpCreatesChildrenForADeletedOwner(t *testing.T) {
	for finalizer, want := range map[string]string{"example.com/other": "Reconciled", metav1.FinalizerDeleteDependents: "Deleting"} {
		withRig(t, finalizer, func(r *rig) {
			r.ctx = applied.Ensure(r.ctx)
			r.edit(r.site, `{"metadata":{"finalizers":["example.com/children","`+finalizer+`"]}}`)
			r.deleteSite()
			other := r.site.DeepCopyObject().(*Site)
			other.UID = "other"
			r.must(onlyError(keep.Finalizer(r.ctx, r, r.site, "example.com/children", func() error {
				r.wantReason(r.set.Apply(r.ctx, r, other, page("theirs")), "Deleting")
				r.wantReason(r.apply(keep.With(page("backup"), keep.Once)), want)
				return r.apply()
			})))
			r.wantReason(r.apply(page("late")), "Deleting")
			wantPages(r.t, r.Client, "")
		})
	}
}

func TestEachStageWaitsForAllItsChildren(t *testing.T) {
	for waiting, want := range map[int]string{0: "first old", 1: "first old second", 2: "first second third"} {
		withRig(t, fmt.Sprintf("stage %d waits", waiting), func(r *rig) {
			r.must(r.apply(page("old")))
			stages := [][]client.Object{{page("first")}, {page("second")}, {page("third")}}
			stages[waiting] = append(stages[waiting], keep.With(teamPVC(), keep.ReadyWhen("Bound")))

			r.wantReason(r.set.ApplyStages(r.ctx, r, r.site, stages...), "ChildNotReady")
			wantPages(r.t, r.Client, want)

			r.must(r.set.ApplyStages(r.ctx, r, r.site))
			wantPages(r.t, r.Client, "")
		})
	}
}

func TestOnlyKeepGoingAppliesTheChildrenAfterAFailedOne(t *testing.T) {
	withRig(t, "failed and invalid", func(r *rig) {
		r.fail("apply ConfigMap a", errUnavailable)
		r.wantUnavailable(r.apply(page("a"), page("b")))
		wantPages(r.t, r.Client, "")
		r.set.KeepGoing = true
		err := r.apply(page("a"), page("b"), page("b"), page("c"))
		wantError(r.t, err, "default/a: the server is restarting\nConfigMap default/b: the child is desired twice")
		r.wantOwners(page("b"), "blog")
		r.edit(page("c"), otherFinalizer)
		r.remove(page("c"))
		r.wantReason(r.apply(page("b"), page("c")), "ChildDeleting")
	})
}

func TestScopeOfAKindDecidesAboutTheNamespace(t *testing.T) {
	for _, known := range []bool{true, false} {
		withRig(t, fmt.Sprint("known before the call: ", known), func(r *rig) {
			r.knowsScopes = known
			r.once("get Namespace team", func() { r.knowsScopes = true })
			r.must(r.apply(page("home"), &corev1.Namespace{ObjectMeta: named("team")}))
			r.wantOwners(teamNamespace())
			wantError(r.t, r.apply(pvcOf("", "data", "1Gi")), "has no namespace")
		})
	}
}

func TestOwnerWithoutAUID(t *testing.T) {
	withRig(t, "adopts, and is named as the cause of an invalid child", func(r *rig) {
		for _, r.site = range []*Site{r.site, {ObjectMeta: named("unsaved")}} {
			for _, answer := range []error{errImmutable, errDenied} {
				r.fail("apply ConfigMap bad", answer)
				err := r.apply(page("bad"))
				r.wantReason(err, "Refused")
				wantHint := r.site.UID == "" && answer == errImmutable
				expect.Equal(r.t, fmt.Sprintf("owner %s: %q blames the UID", r.site.Name, err), strings.Contains(err.Error(), "has no UID"), wantHint)
			}
		}
		r.put(page("home"))
		r.must(r.apply(keep.With(page("home"), keep.Adopt)))
	})
}
