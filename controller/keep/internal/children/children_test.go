// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, the owner is the Site default/blog on a fake client. Apply fills each child with
// the server's response, and prunes those that it is not given: without children, it deletes all.

// Apply validates all children first, so one bad child prevents both creating and pruning.
func TestBadChildWritesNothing(t *testing.T) {
	generatedName := configMap("")
	generatedName.GenerateName = "x-"
	withUID := configMap("x")
	withUID.UID = "1"
	withVersion := configMap("x")
	withVersion.ResourceVersion = "1"
	controlled := configMap("x")
	controlled.OwnerReferences = []metav1.OwnerReference{{Name: "y", Controller: new(true)}}
	inNamespace := func(namespace string) client.Object {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "x"}}
	}
	tests := map[string]struct {
		child   client.Object
		wantErr string
	}{
		"nil":               {child: (*corev1.ConfigMap)(nil), wantErr: "a child is nil"},
		"duplicate":         {child: configMap("good"), wantErr: "desired twice"},
		"not in Kinds":      {child: secretNamed("s"), wantErr: "add an empty list of it"},
		"generateName":      {child: generatedName, wantErr: "cannot use generateName"},
		"UID":               {child: withUID, wantErr: "read or applied before"},
		"invalid name":      {child: configMap("a/b"), wantErr: "may not contain '/'"},
		"resourceVersion":   {child: withVersion, wantErr: "build a new one"},
		"other namespace":   {child: inNamespace("other"), wantErr: "only objects in that namespace"},
		"invalid namespace": {child: inNamespace("Bad_NS"), wantErr: "no namespace can have"},
		"other controller":  {child: controlled, wantErr: "already owned"},
		"no kind":           {child: &unstructured.Unstructured{}, wantErr: `child ""`},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c, site := newSite()
			must(t, configMapSet.Apply(t.Context(), c, site, configMap("old")))

			err := configMapSet.Apply(t.Context(), c, site, configMap("good"), tc.child)

			wantError(t, err, tc.wantErr)
			wantConfigMaps(t, c, "old")
		})
	}
}

// An unusable set or owner gets an error that names the problem.
func TestBadSet(t *testing.T) {
	ctx := t.Context()
	c, site := newSite()
	nilKind := newSet("x", nil)
	unregisteredKind := newSet("x", &batchv1.JobList{})
	unregisteredOwner := &batchv1.Job{}

	wantError(t, keep.Children{}.Apply(ctx, c, site), "FieldOwner is empty")
	wantError(t, nilKind.Apply(ctx, c, site), "Kinds[0] is nil")
	wantError(t, unregisteredKind.Apply(ctx, c, site), "[0]: no kind")
	wantError(t, configMapSet.Delete(ctx, c, unregisteredOwner), "delete children: the owner: no kind")
	wantError(t, configMapSet.Apply(ctx, c, nil), "the owner is nil")
}

// A call touches only the children of its own set and owner, even if objects have no UIDs.
func TestSetsAndOwnersAreSeparate(t *testing.T) {
	for name, behaviour := range map[string]fake.Behaviour{"no UIDs": 0, "UIDs": fake.Identity} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			c := fake.NewClientBuilder().WithScheme(newScheme()).WithServerBehaviour(behaviour).Build()
			siteA, siteB := siteNamed("a"), siteNamed("b")
			must(t, c.Create(ctx, siteA))
			must(t, c.Create(ctx, siteB))
			must(t, c.Create(ctx, configMap("foreign")))
			otherSet := newSet("other", &corev1.ConfigMapList{})

			must(t, configMapSet.Apply(ctx, c, siteA, configMap("a1")))
			must(t, otherSet.Apply(ctx, c, siteA, configMap("a2")))
			must(t, configMapSet.Apply(ctx, c, siteB, configMap("b1")))
			wantConfigMaps(t, c, "a1", "a2", "b1", "foreign")

			wantError(t, configMapSet.Apply(ctx, c, siteA, configMap("b1")), "controlled by Site b")
			wantError(t, configMapSet.Apply(ctx, c, siteA, configMap("foreign")), "not controlled by Site a")

			must(t, configMapSet.Apply(ctx, c, siteA))
			wantConfigMaps(t, c, "a2", "b1", "foreign")
		})
	}
}

// A recreated owner neither takes nor prunes a child that its predecessor still controls.
func TestChildOfAnEarlierOwner(t *testing.T) {
	c, site := newSite()
	site.UID = "first"
	must(t, configMapSet.Apply(t.Context(), c, site, configMap("home")))
	site.UID = "second"

	err := configMapSet.Apply(t.Context(), c, site, configMap("home"))
	wantError(t, err, "belongs to an earlier Site")

	must(t, configMapSet.Apply(t.Context(), c, site))
	wantConfigMaps(t, c, "home")
}

func TestDeletedOwnerGetsNoNewChildren(t *testing.T) {
	c, site := newSite()
	must(t, configMapSet.Apply(t.Context(), c, site, configMap("home")))
	site.DeletionTimestamp = new(metav1.Now())

	err := configMapSet.Apply(t.Context(), c, site, configMap("home"), configMap("new"))
	wantError(t, err, "its owner is being deleted")
	wantConfigMaps(t, c, "home")

	// Pruning still works.
	must(t, configMapSet.Apply(t.Context(), c, site))
	wantNoConfigMaps(t, c)
}

// A failed Apply leaves the child as it was built. No Apply writes to the caller's map of labels,
// which is often shared with a selector.
func TestFailedApplyCanBeRepeated(t *testing.T) {
	c, site := newSite()
	failing := interceptor.NewClient(c, interceptor.Funcs{
		Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
			return errors.New("no connection")
		},
	})
	sharedLabels := map[string]string{"app": "web"}
	child := configMap("home")
	child.Labels = sharedLabels
	asBuilt := child.DeepCopy()

	err := configMapSet.Apply(t.Context(), failing, site, child)
	wantError(t, err, "ConfigMap default/home: no connection")
	expect.Equal(t, "child after the failure", child, asBuilt)

	must(t, configMapSet.Apply(t.Context(), c, site, child))
	expect.Equal(t, "labels in the caller's map", len(sharedLabels), 1)
	expect.Equal(t, "labels of the child, with keep's two", len(child.Labels), 3)
}

// The first apply removes the fields that the operator wrote with Create, also on a fake client.
func TestFakeDropsEarlierFields(t *testing.T) {
	c := fake.NewClientBuilder().WithScheme(newScheme()).WithReturnManagedFields().Build()
	site := siteNamed("blog")
	existing := configMapWithText("home", "old")
	must(t, controllerutil.SetControllerReference(site, existing, c.Scheme()))
	must(t, c.Create(t.Context(), existing, client.FieldOwner(configMapSet.FieldOwner)))
	child := configMap("home")

	must(t, configMapSet.Apply(t.Context(), c, site, child))

	expect.Equal(t, "keys in data", len(child.Data), 0)
}

// Apply adds only its labels and the controller reference, and sends no empty fields.
func TestChildHasOnlyItsFieldsAndMarks(t *testing.T) {
	t.Run("a Service", func(t *testing.T) {
		f := newFixture(t)
		web := serviceNamed("web")
		web.Spec.Ports = []corev1.ServicePort{{Port: 80}}

		f.mustApply(web)

		expect.Equal(t, "controller", metav1.GetControllerOf(web), metav1.NewControllerRef(f.site, siteKind))
		expect.Equal(t, "annotations", len(web.Annotations), 0)
		expect.Equal(t, "field manager", web.ManagedFields[0].Manager, "site")
		expect.Contains(t, "request body", f.lastBody["apply"], `"spec":{"ports":[{"port":80}]}}`)
	})
	t.Run("a retained child loses the reference that the caller has set", func(t *testing.T) {
		f := newFixture(t)
		child := fromJSONFields(t, `"apiVersion":"v1","kind":"ConfigMap",
			"metadata":{"namespace":"default","name":"home","annotations":{}}`)
		must(t, controllerutil.SetControllerReference(f.site, child, f.Scheme()))

		f.mustApply(retained(child))

		f.wantNoOwners(child)
		if body := f.lastBody["apply"]; strings.Contains(body, "ownerReferences") {
			t.Errorf("got the request body %s, want no owner references", body)
		}
	})
}

// The clean-up of a finalizer may create children for its own object, such as a last backup. It
// may not in a foreground deletion, where the garbage collector would delete them at once.
func TestOnlyACleanUpCreatesChildrenForADeletedOwner(t *testing.T) {
	for secondFinalizer, reasonInCleanUp := range map[string]string{
		"example.com/other":              "Reconciled",
		metav1.FinalizerDeleteDependents: "Deleting",
	} {
		t.Run(secondFinalizer, func(t *testing.T) {
			f := newFixture(t)
			f.ctx = asOneReconcile(f.ctx)
			f.patchAsUser(f.site, fmt.Sprintf(`{"metadata":{"finalizers":[%q,%q]}}`, siteFinalizer, secondFinalizer))
			f.startDeletingSite()
			otherSite := clone(f.site)
			otherSite.UID = "other"
			cleanUp := func() error {
				wantReason(t, f.set.Apply(f.ctx, f, otherSite, configMap("theirs")), "Deleting")
				wantReason(t, f.apply(keep.With(configMap("backup"), keep.Once)), reasonInCleanUp)
				return f.apply() // prunes the backup
			}

			_, err := keep.Finalizer(f.ctx, f, f.site, siteFinalizer, cleanUp)

			must(t, err)
			wantReason(t, f.apply(configMap("after-the-clean-up")), "Deleting")
			wantNoConfigMaps(t, f.Client)
		})
	}
}

// One child that is not ready holds back the later stages. Pruning follows the last stage's apply.
func TestEachStageWaitsForAllItsChildren(t *testing.T) {
	tests := []struct {
		waitingStage int
		want         []string
	}{
		{waitingStage: 0, want: []string{"first", "old"}},
		{waitingStage: 1, want: []string{"first", "old", "second"}},
		{waitingStage: 2, want: []string{"first", "second", "third"}},
	}
	for _, tc := range tests {
		t.Run(fmt.Sprintf("stage %d waits", tc.waitingStage), func(t *testing.T) {
			f := newFixture(t)
			f.mustApply(configMap("old"))
			stages := [][]client.Object{{configMap("first")}, {configMap("second")}, {configMap("third")}}
			neverReady := keep.With(teamPVC(), keep.Disposable, keep.ReadyWhen("Bound"))
			stages[tc.waitingStage] = append(stages[tc.waitingStage], neverReady)

			wantReason(t, f.set.ApplyStages(f.ctx, f, f.site, stages...), "ChildNotReady")
			f.wantConfigMaps(tc.want...)

			must(t, f.set.ApplyStages(f.ctx, f, f.site))
			wantNoConfigMaps(t, f.Client)
		})
	}
}

func TestOnlyKeepGoingAppliesTheChildrenAfterAFailedOne(t *testing.T) {
	f := newFixture(t)
	f.failRequest("apply ConfigMap a", errUnavailable)

	// By default, the first failure ends the call.
	wantUnavailable(t, f.apply(configMap("a"), configMap("b")))
	wantNoConfigMaps(t, f.Client)

	// KeepGoing continues after a failed and a duplicate child, and reports both.
	f.set.KeepGoing = true
	err := f.apply(configMap("a"), configMap("b"), configMap("b"), configMap("c"))
	wantError(t, err, "default/a: the server is restarting\nConfigMap default/b: the child is desired twice")
	f.wantOwners(configMap("b"), "blog")

	// It also reports a wait.
	f.makeTerminating(configMap("c"))
	wantReason(t, f.apply(configMap("b"), configMap("c")), "ChildDeleting")
}

// A cluster-scoped child loses a namespace that it was given, and a namespaced child needs one.
// The client may learn the scope of a kind only with its first request for it.
func TestScopeOfAKindDecidesAboutTheNamespace(t *testing.T) {
	for _, known := range []bool{true, false} {
		t.Run(fmt.Sprint("scope known before the call: ", known), func(t *testing.T) {
			f := newFixture(t)
			f.knowsScopes = known
			f.beforeNext("get Namespace team", func() { f.knowsScopes = true })
			clusterScoped := teamNamespace()
			clusterScoped.Namespace = "default"

			f.mustApply(configMap("home"), clusterScoped)
			f.wantNoOwners(teamNamespace())

			wantError(t, f.apply(newPVC("", "data", "1Gi")), "has no namespace")
		})
	}
}

// A reference to an owner without a UID is invalid, so an Invalid error gets a hint about that.
func TestOwnerWithoutAUID(t *testing.T) {
	f := newFixture(t)
	withUID, withoutUID := f.site, siteNamed("unsaved")
	tests := []struct {
		name      string
		owner     *Site
		serverErr error
		wantHint  bool
	}{
		{name: "UID, invalid", owner: withUID, serverErr: errImmutable},
		{name: "UID, denied", owner: withUID, serverErr: errDenied},
		{name: "no UID, invalid", owner: withoutUID, serverErr: errImmutable, wantHint: true},
		{name: "no UID, denied", owner: withoutUID, serverErr: errDenied},
	}
	for _, tc := range tests {
		f.failRequest("apply ConfigMap bad", tc.serverErr)

		err := f.set.Apply(f.ctx, f, tc.owner, configMap("bad"))

		wantReason(t, err, "Refused")
		hasHint := strings.Contains(err.Error(), "has no UID")
		expect.Equal(t, fmt.Sprintf("%s: hint in %q", tc.name, err), hasHint, tc.wantHint)
	}

	// Such an owner is common in unit tests, so it can adopt although it is not stored.
	f.createAsUser(configMap("home"))
	must(t, f.set.Apply(f.ctx, f, withoutUID, keep.With(configMap("home"), keep.Adopt)))
}
