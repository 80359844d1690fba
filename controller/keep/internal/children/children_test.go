// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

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
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, the owner is the Site default/blog on a fake client. Apply fills each child with
// the server's response, and prunes those that it is not given: without children, it deletes all.

// Apply validates all children first, so one bad child prevents both creating and pruning.
func TestBadChildWritesNothing(t *testing.T) {
	generatedName := keeptest.ConfigMap("")
	generatedName.GenerateName = "x-"
	withUID := keeptest.ConfigMap("x")
	withUID.UID = "1"
	withVersion := keeptest.ConfigMap("x")
	withVersion.ResourceVersion = "1"
	controlled := keeptest.ConfigMap("x")
	controlled.OwnerReferences = []metav1.OwnerReference{{Name: "y", Controller: new(true)}}
	inNamespace := func(namespace string) client.Object {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "x"}}
	}
	tests := map[string]struct {
		child   client.Object
		wantErr string
	}{
		"nil":               {child: (*corev1.ConfigMap)(nil), wantErr: "a child is nil"},
		"duplicate":         {child: keeptest.ConfigMap("good"), wantErr: "desired twice"},
		"not in Kinds":      {child: keeptest.SecretNamed("s"), wantErr: "add an empty list of it"},
		"generateName":      {child: generatedName, wantErr: "cannot use generateName"},
		"UID":               {child: withUID, wantErr: "read or applied before"},
		"invalid name":      {child: keeptest.ConfigMap("a/b"), wantErr: "may not contain '/'"},
		"resourceVersion":   {child: withVersion, wantErr: "build a new one"},
		"other namespace":   {child: inNamespace("other"), wantErr: "only objects in that namespace"},
		"invalid namespace": {child: inNamespace("Bad_NS"), wantErr: "no namespace can have"},
		"other controller":  {child: controlled, wantErr: "already owned"},
		"no kind":           {child: &unstructured.Unstructured{}, wantErr: `child ""`},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c, site := keeptest.NewSite()
			keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), c, site, keeptest.ConfigMap("old")))

			err := keeptest.ConfigMapSet.Apply(t.Context(), c, site, keeptest.ConfigMap("good"), tc.child)

			keeptest.WantError(t, err, tc.wantErr)
			keeptest.WantConfigMaps(t, c, "old")
		})
	}
}

// An unusable set or owner gets an error that names the problem.
func TestBadSet(t *testing.T) {
	ctx := t.Context()
	c, site := keeptest.NewSite()
	nilKind := keeptest.NewSet("x", nil)
	unregisteredKind := keeptest.NewSet("x", &batchv1.JobList{})
	unregisteredOwner := &batchv1.Job{}

	keeptest.WantError(t, keep.Children{}.Apply(ctx, c, site), "FieldOwner is empty")
	keeptest.WantError(t, nilKind.Apply(ctx, c, site), "Kinds[0] is nil")
	keeptest.WantError(t, unregisteredKind.Apply(ctx, c, site), "[0]: no kind")
	keeptest.WantError(t, keeptest.ConfigMapSet.Delete(ctx, c, unregisteredOwner), "delete children: the owner: no kind")
	keeptest.WantError(t, keeptest.ConfigMapSet.Apply(ctx, c, nil), "the owner is nil")
}

// A call touches only the children of its own set and owner, even if objects have no UIDs.
func TestSetsAndOwnersAreSeparate(t *testing.T) {
	for name, behaviour := range map[string]fake.Behaviour{"no UIDs": 0, "UIDs": fake.Identity} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			c := fake.NewClientBuilder().WithScheme(keeptest.NewScheme()).WithServerBehaviour(behaviour).Build()
			siteA, siteB := keeptest.SiteNamed("a"), keeptest.SiteNamed("b")
			keeptest.Must(t, c.Create(ctx, siteA))
			keeptest.Must(t, c.Create(ctx, siteB))
			keeptest.Must(t, c.Create(ctx, keeptest.ConfigMap("foreign")))
			otherSet := keeptest.NewSet("other", &corev1.ConfigMapList{})

			keeptest.Must(t, keeptest.ConfigMapSet.Apply(ctx, c, siteA, keeptest.ConfigMap("a1")))
			keeptest.Must(t, otherSet.Apply(ctx, c, siteA, keeptest.ConfigMap("a2")))
			keeptest.Must(t, keeptest.ConfigMapSet.Apply(ctx, c, siteB, keeptest.ConfigMap("b1")))
			keeptest.WantConfigMaps(t, c, "a1", "a2", "b1", "foreign")

			keeptest.WantError(t, keeptest.ConfigMapSet.Apply(ctx, c, siteA, keeptest.ConfigMap("b1")), "controlled by Site b")
			keeptest.WantError(t, keeptest.ConfigMapSet.Apply(ctx, c, siteA, keeptest.ConfigMap("foreign")), "not controlled by Site a")

			keeptest.Must(t, keeptest.ConfigMapSet.Apply(ctx, c, siteA))
			keeptest.WantConfigMaps(t, c, "a2", "b1", "foreign")
		})
	}
}

// A recreated owner neither takes nor prunes a child that its predecessor still controls.
func TestChildOfAnEarlierOwner(t *testing.T) {
	c, site := keeptest.NewSite()
	site.UID = "first"
	keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), c, site, keeptest.ConfigMap("home")))
	site.UID = "second"

	err := keeptest.ConfigMapSet.Apply(t.Context(), c, site, keeptest.ConfigMap("home"))
	keeptest.WantError(t, err, "belongs to an earlier Site")

	keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), c, site))
	keeptest.WantConfigMaps(t, c, "home")
}

func TestDeletedOwnerGetsNoNewChildren(t *testing.T) {
	c, site := keeptest.NewSite()
	keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), c, site, keeptest.ConfigMap("home")))
	site.DeletionTimestamp = new(metav1.Now())

	err := keeptest.ConfigMapSet.Apply(t.Context(), c, site, keeptest.ConfigMap("home"), keeptest.ConfigMap("new"))
	keeptest.WantError(t, err, "its owner is being deleted")
	keeptest.WantConfigMaps(t, c, "home")

	// Pruning still works.
	keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), c, site))
	keeptest.WantNoConfigMaps(t, c)
}

// A failed Apply leaves the child as it was built. No Apply writes to the caller's map of labels,
// which is often shared with a selector.
func TestFailedApplyCanBeRepeated(t *testing.T) {
	c, site := keeptest.NewSite()
	failing := interceptor.NewClient(c, interceptor.Funcs{
		Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
			return errors.New("no connection")
		},
	})
	sharedLabels := map[string]string{"app": "web"}
	child := keeptest.ConfigMap("home")
	child.Labels = sharedLabels
	asBuilt := child.DeepCopy()

	err := keeptest.ConfigMapSet.Apply(t.Context(), failing, site, child)
	keeptest.WantError(t, err, "ConfigMap default/home: no connection")
	expect.Equal(t, "child after the failure", child, asBuilt)

	keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), c, site, child))
	expect.Equal(t, "labels in the caller's map", len(sharedLabels), 1)
	expect.Equal(t, "labels of the child, with keep's two", len(child.Labels), 3)
}

// The first apply removes the fields that the operator wrote with Create, also on a fake client.
func TestFakeDropsEarlierFields(t *testing.T) {
	c := fake.NewClientBuilder().WithScheme(keeptest.NewScheme()).WithReturnManagedFields().Build()
	site := keeptest.SiteNamed("blog")
	existing := keeptest.ConfigMapWithText("home", "old")
	keeptest.Must(t, controllerutil.SetControllerReference(site, existing, c.Scheme()))
	keeptest.Must(t, c.Create(t.Context(), existing, client.FieldOwner(keeptest.ConfigMapSet.FieldOwner)))
	child := keeptest.ConfigMap("home")

	keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), c, site, child))

	expect.Equal(t, "keys in data", len(child.Data), 0)
}

// Apply adds only its labels and the controller reference, and sends no empty fields.
func TestChildHasOnlyItsFieldsAndMarks(t *testing.T) {
	t.Run("a Service", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		web := keeptest.ServiceNamed("web")
		web.Spec.Ports = []corev1.ServicePort{{Port: 80}}

		f.MustApply(web)

		expect.Equal(t, "controller", metav1.GetControllerOf(web), metav1.NewControllerRef(f.Site, keeptest.SiteKind))
		expect.Equal(t, "annotations", len(web.Annotations), 0)
		expect.Equal(t, "field manager", web.ManagedFields[0].Manager, "site")
		expect.Contains(t, "request body", f.LastBody["apply"], `"spec":{"ports":[{"port":80}]}}`)
	})
	t.Run("a retained child loses the reference that the caller has set", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		child := keeptest.FromJSONFields(t, `"apiVersion":"v1","kind":"ConfigMap",
			"metadata":{"namespace":"default","name":"home","annotations":{}}`)
		keeptest.Must(t, controllerutil.SetControllerReference(f.Site, child, f.Scheme()))

		f.MustApply(keeptest.Retained(child))

		f.WantNoOwners(child)
		if body := f.LastBody["apply"]; strings.Contains(body, "ownerReferences") {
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
			f := keeptest.NewFixture(t)
			f.Context = keeptest.AsOneReconcile(f.Context)
			f.PatchAsUser(f.Site, fmt.Sprintf(`{"metadata":{"finalizers":[%q,%q]}}`, keeptest.SiteFinalizer, secondFinalizer))
			f.StartDeletingSite()
			otherSite := keeptest.Clone(f.Site)
			otherSite.UID = "other"
			cleanUp := func() error {
				keeptest.WantReason(t, f.Set.Apply(f.Context, f, otherSite, keeptest.ConfigMap("theirs")), "Deleting")
				keeptest.WantReason(t, f.ApplyChildren(keep.With(keeptest.ConfigMap("backup"), keep.Once)), reasonInCleanUp)
				return f.ApplyChildren() // prunes the backup
			}

			_, err := keep.Finalizer(f.Context, f, f.Site, keeptest.SiteFinalizer, cleanUp)

			keeptest.Must(t, err)
			keeptest.WantReason(t, f.ApplyChildren(keeptest.ConfigMap("after-the-clean-up")), "Deleting")
			keeptest.WantNoConfigMaps(t, f.Client)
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
			f := keeptest.NewFixture(t)
			f.MustApply(keeptest.ConfigMap("old"))
			stages := [][]client.Object{{keeptest.ConfigMap("first")}, {keeptest.ConfigMap("second")}, {keeptest.ConfigMap("third")}}
			neverReady := keep.With(keeptest.TeamPVC(), keep.Disposable, keep.ReadyWhen("Bound"))
			stages[tc.waitingStage] = append(stages[tc.waitingStage], neverReady)

			keeptest.WantReason(t, f.Set.ApplyStages(f.Context, f, f.Site, stages...), "ChildNotReady")
			f.WantConfigMaps(tc.want...)

			keeptest.Must(t, f.Set.ApplyStages(f.Context, f, f.Site))
			keeptest.WantNoConfigMaps(t, f.Client)
		})
	}
}

func TestOnlyKeepGoingAppliesTheChildrenAfterAFailedOne(t *testing.T) {
	f := keeptest.NewFixture(t)
	f.FailRequest("apply ConfigMap a", keeptest.ErrUnavailable)

	// By default, the first failure ends the call.
	keeptest.WantUnavailable(t, f.ApplyChildren(keeptest.ConfigMap("a"), keeptest.ConfigMap("b")))
	keeptest.WantNoConfigMaps(t, f.Client)

	// KeepGoing continues after a failed and a duplicate child, and reports both.
	f.Set.KeepGoing = true
	err := f.ApplyChildren(keeptest.ConfigMap("a"), keeptest.ConfigMap("b"), keeptest.ConfigMap("b"), keeptest.ConfigMap("c"))
	keeptest.WantError(t, err, "default/a: the server is restarting\nConfigMap default/b: the child is desired twice")
	f.WantOwners(keeptest.ConfigMap("b"), "blog")

	// It also reports a wait.
	f.MakeTerminating(keeptest.ConfigMap("c"))
	keeptest.WantReason(t, f.ApplyChildren(keeptest.ConfigMap("b"), keeptest.ConfigMap("c")), "ChildDeleting")
}

// A cluster-scoped child loses a namespace that it was given, and a namespaced child needs one.
// The client may learn the scope of a kind only with its first request for it.
func TestScopeOfAKindDecidesAboutTheNamespace(t *testing.T) {
	for _, known := range []bool{true, false} {
		t.Run(fmt.Sprint("scope known before the call: ", known), func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.KnowsScopes = known
			f.BeforeNext("get Namespace team", func() { f.KnowsScopes = true })
			clusterScoped := keeptest.TeamNamespace()
			clusterScoped.Namespace = "default"

			f.MustApply(keeptest.ConfigMap("home"), clusterScoped)
			f.WantNoOwners(keeptest.TeamNamespace())

			keeptest.WantError(t, f.ApplyChildren(keeptest.NewPVC("", "data", "1Gi")), "has no namespace")
		})
	}
}

// A reference to an owner without a UID is invalid, so an Invalid error gets a hint about that.
func TestOwnerWithoutAUID(t *testing.T) {
	f := keeptest.NewFixture(t)
	withUID, withoutUID := f.Site, keeptest.SiteNamed("unsaved")
	tests := []struct {
		name      string
		owner     *keeptest.Site
		serverErr error
		wantHint  bool
	}{
		{name: "UID, invalid", owner: withUID, serverErr: keeptest.ErrImmutable},
		{name: "UID, denied", owner: withUID, serverErr: keeptest.ErrDenied},
		{name: "no UID, invalid", owner: withoutUID, serverErr: keeptest.ErrImmutable, wantHint: true},
		{name: "no UID, denied", owner: withoutUID, serverErr: keeptest.ErrDenied},
	}
	for _, tc := range tests {
		f.FailRequest("apply ConfigMap bad", tc.serverErr)

		err := f.Set.Apply(f.Context, f, tc.owner, keeptest.ConfigMap("bad"))

		keeptest.WantReason(t, err, "Refused")
		hasHint := strings.Contains(err.Error(), "has no UID")
		expect.Equal(t, fmt.Sprintf("%s: hint in %q", tc.name, err), hasHint, tc.wantHint)
	}

	// Such an owner is common in unit tests, so it can adopt although it is not stored.
	f.CreateAsUser(keeptest.ConfigMap("home"))
	keeptest.Must(t, f.Set.Apply(f.Context, f, withoutUID, keep.With(keeptest.ConfigMap("home"), keep.Adopt)))
}
