// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"fmt"
	"maps"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// With the rule Replace, Apply deletes and recreates a child whose immutable fields have changed.
// After the rejected apply it sends a "live get" past the cache, a "dry-run create" of the new
// child, a "dry-run patch" of the old one, and only then the "delete". The tests hook into these
// requests.

func applyWithReplace(f *keeptest.Fixture, child client.Object) error {
	return f.ApplyChildren(keep.With(child, keep.Replace))
}

// createImmutableChild applies a child with the rule Replace, and makes the server reject each
// change to it. A later object of the same name is accepted.
func createImmutableChild(f *keeptest.Fixture, child client.Object) client.Object {
	keeptest.Must(f.T, applyWithReplace(f, child))
	rejectWhileItExists := func() error {
		stored := keeptest.Clone(child)
		err := f.Client.Get(f.T.Context(), client.ObjectKeyFromObject(child), stored)
		if err == nil && stored.GetUID() == child.GetUID() {
			return keeptest.ErrImmutable
		}
		return nil
	}
	f.Hooks["apply "+f.KindAndName(child)] = rejectWhileItExists
	f.Hooks["dry-run patch "+f.KindAndName(child)] = rejectWhileItExists
	return child
}

// childByDeletionPolicy builds versions of a child for each policy that a replacement uses. The
// pods of a StatefulSet keep running, whereas those of a Job must end before it runs again.
var childByDeletionPolicy = map[metav1.DeletionPropagation]func(version string) client.Object{
	"Background": func(version string) client.Object { return keeptest.ConfigMapWithText("home", version) },
	"Orphan":     func(version string) client.Object { return keeptest.DbStatefulSet(version + "Gi") },
	"Foreground": func(version string) client.Object {
		spec := batchv1.JobSpec{Template: keeptest.PodTemplate("db:" + version)}
		return &batchv1.Job{ObjectMeta: keeptest.Named("migrate"), Spec: spec}
	},
}

func TestReplacementUsesThePolicyOfItsKind(t *testing.T) {
	for policy, childAtVersion := range childByDeletionPolicy {
		t.Run(string(policy), func(t *testing.T) {
			f := keeptest.NewFixture(t)
			old := createImmutableChild(f, childAtVersion("1"))
			replacement := childAtVersion("2")

			keeptest.Must(t, applyWithReplace(f, replacement))

			f.WantUnchanged(replacement) // Apply has filled it with the stored version
			expect.Equal(t, "the child has a new UID", replacement.GetUID() != old.GetUID(), true)
			expect.Equal(t, "deletion policies", f.DeletionPolicies, []metav1.DeletionPropagation{policy})
		})
	}
}

// The old child stays unless every step confirms that a replacement is needed and would succeed.
func TestChildIsNotReplacedAfterAFailure(t *testing.T) {
	tests := []struct {
		verb        string
		serverErr   error
		wantRefused bool // otherwise the error is an ordinary one to retry
	}{
		{verb: "get", serverErr: keeptest.ErrUnavailable},
		{verb: "apply", serverErr: keeptest.ErrUnavailable},
		{verb: "apply", serverErr: keeptest.ErrDenied, wantRefused: true},
		{verb: "live get", serverErr: keeptest.ErrUnavailable, wantRefused: true}, // reports the rejected apply
		{verb: "dry-run create", serverErr: keeptest.ErrUnavailable},
		{verb: "dry-run create", serverErr: keeptest.ErrDenied, wantRefused: true},
		{verb: "dry-run create", serverErr: keeptest.ErrImmutable, wantRefused: true},
		{verb: "dry-run patch", serverErr: keeptest.ErrUnavailable},
		{verb: "dry-run patch", serverErr: keeptest.ErrDenied, wantRefused: true},
		{verb: "dry-run patch", serverErr: nil, wantRefused: true}, // so no field is immutable
		{verb: "delete", serverErr: keeptest.ErrUnavailable},
	}
	for _, tc := range tests {
		for policy, childAtVersion := range childByDeletionPolicy {
			name := fmt.Sprintf("%s/%s/%s", policy, tc.verb, apierrors.ReasonForError(tc.serverErr))
			t.Run(name, func(t *testing.T) {
				f := keeptest.NewFixture(t)
				old := createImmutableChild(f, childAtVersion("1"))
				f.FailRequest(tc.verb+" "+f.KindAndName(old), tc.serverErr)

				err := applyWithReplace(f, childAtVersion("2"))

				if tc.wantRefused {
					keeptest.WantReason(t, err, "Refused")
				} else {
					keeptest.WantUnavailable(t, err)
				}
				f.WantUnchanged(old)
			})
		}
	}
}

func TestChildIsNotReplacedWithoutAReason(t *testing.T) {
	tests := map[string]struct {
		text         string
		rule         keep.Rule
		ownerDeleted bool
	}{
		"no rule":                    {text: "new", rule: keeptest.NoRule},
		"the same content":           {text: "old", rule: keep.Replace},
		"the owner is being deleted": {text: "new", rule: keep.Replace, ownerDeleted: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			old := createImmutableChild(f, keeptest.ConfigMapWithText("home", "old"))
			if tc.ownerDeleted {
				f.StartDeletingSite()
			}

			err := f.ApplyChildren(keep.With(keeptest.ConfigMapWithText("home", tc.text), tc.rule))

			keeptest.WantReason(t, err, "Refused")
			f.WantUnchanged(old)
		})
	}
}

// If the name comes to belong to somebody else during a replacement, their object is left alone.
func TestReplacementBesideAnotherWriter(t *testing.T) {
	for _, verb := range []string{"live get", "dry-run create", "delete"} {
		t.Run("orphaned before the "+verb, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			old := createImmutableChild(f, keeptest.ConfigMapWithText("home", "old"))
			f.BeforeNext(verb+" ConfigMap home", func() { f.PatchAsUser(old, keeptest.RemoveOwners) })

			err := applyWithReplace(f, keeptest.ConfigMapWithText("home", "new"))

			keeptest.WantReason(t, err, "NameTaken")
			f.WantUnchanged(old)
		})
		t.Run("another object before the "+verb, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			old := createImmutableChild(f, keeptest.ConfigMapWithText("home", "old"))
			theirs := keeptest.ConfigMap("home") // is immutable too
			f.Hooks["dry-run patch ConfigMap home"] = func() error { return keeptest.ErrImmutable }
			f.BeforeNext(verb+" ConfigMap home", func() {
				f.DeleteAsUser(old)
				f.CreateAsUser(theirs)
			})

			err := applyWithReplace(f, keeptest.ConfigMapWithText("home", "new"))

			keeptest.WantReason(t, err, "NameTaken")
			f.WantUnchanged(theirs)
		})
	}
	t.Run("another object after the delete", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		createImmutableChild(f, keeptest.ConfigMapWithText("home", "old"))
		theirs := keeptest.ConfigMap("home")
		f.BeforeNext("delete ConfigMap home", func() {
			f.BeforeNext("live get ConfigMap home", func() { f.CreateAsUser(theirs) })
		})

		err := applyWithReplace(f, keeptest.ConfigMapWithText("home", "new"))

		keeptest.WantReason(t, err, "NameTaken")
		f.WantUnchanged(theirs)
	})
}

func TestReplacementIsCreatedOnceTheOldChildIsGone(t *testing.T) {
	t.Run("deleted by somebody else", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		old := createImmutableChild(f, keeptest.ConfigMapWithText("home", "old"))
		f.BeforeNext("delete ConfigMap home", func() { f.DeleteAsUser(old) })

		keeptest.Must(t, applyWithReplace(f, keeptest.ConfigMapWithText("home", "new")))

		f.WantOwners(keeptest.ConfigMap("home"), "blog")
	})
	t.Run("held by a finalizer", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		old := createImmutableChild(f, keeptest.ConfigMapWithText("home", "old"))
		f.PatchAsUser(old, keeptest.SetOtherFinalizer)

		for range 2 {
			keeptest.WantReason(t, applyWithReplace(f, keeptest.ConfigMapWithText("home", "new")), "ChildDeleting")
		}

		f.PatchAsUser(keeptest.ConfigMap("home"), keeptest.RemoveFinalizers)
		keeptest.Must(t, applyWithReplace(f, keeptest.ConfigMapWithText("home", "new")))
		expect.Equal(t, "deletions sent", len(f.DeletionPolicies), 1)
	})
}

// The dry-run patch must act like an Update: it replaces all content, and only in the version that
// was read. The test captures that patch, and sends it for real.
func TestDryRunBeforeAReplacementStandsForAnUpdate(t *testing.T) {
	f := keeptest.NewFixture(t)
	old := createImmutableChild(f, keeptest.ConfigMapWithText("home", "old"))
	replacement := keeptest.ConfigMap("home")
	replacement.Labels = map[string]string{"new": "label"}
	replacement.BinaryData = map[string][]byte{"new": {1}}
	f.FailRequest("delete ConfigMap home", keeptest.ErrUnavailable) // keeps the old child
	keeptest.WantUnavailable(t, applyWithReplace(f, replacement))
	patch := client.RawPatch(types.JSONPatchType, []byte(f.LastBody["patch"]))

	patched := keeptest.ConfigMap("home")
	keeptest.Must(t, f.Client.Patch(f.Context, patched, patch))

	expect.Equal(t, "keys in data", len(patched.Data), 0)
	expect.Equal(t, "keys in binaryData", len(patched.BinaryData), 1)
	expect.Equal(t, "labels, the new one and keep's two", len(patched.Labels), 3)
	expect.Equal(t, "same content hash annotation", maps.Equal(patched.Annotations, old.GetAnnotations()), false)

	// The object has a new version now, so the same patch fails.
	keeptest.WantConflict(t, f.Client.Patch(f.Context, patched, patch))
}

// The server silently keeps clusterIP: None if an apply omits it. So Apply itself has to notice
// that a headless Service is meant to get an address.
func TestHeadlessServiceIsReplacedOnlyForAnAddress(t *testing.T) {
	tests := map[string]struct {
		spec                  corev1.ServiceSpec
		rule                  keep.Rule
		wantReplaced, wantErr bool
	}{
		"an address, Replace": {rule: keep.Replace, wantReplaced: true},
		"an address, no rule": {wantErr: true},
		"an address, Initial": {rule: keep.Initial("spec.clusterIP")},
		"None in clusterIP": {
			rule: keep.Replace, spec: corev1.ServiceSpec{ClusterIP: "None", PublishNotReadyAddresses: true},
		},
		"None in clusterIPs": {rule: keep.Replace, spec: corev1.ServiceSpec{ClusterIPs: []string{"None"}}},
		"an external name":   {rule: keep.Replace, spec: corev1.ServiceSpec{Type: "ExternalName"}},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			headless := keeptest.ServiceNamed("db")
			headless.Spec.ClusterIP = "None"
			keeptest.Must(t, applyWithReplace(f, headless))

			err := f.ApplyChildren(keep.With(&corev1.Service{ObjectMeta: keeptest.Named("db"), Spec: tc.spec}, tc.rule))

			expect.Equal(t, fmt.Sprintf("rejected (%v)", err), err != nil, tc.wantErr)
			expect.Equal(t, "replaced", len(f.DeletionPolicies) > 0, tc.wantReplaced)
		})
	}
}

// If a webhook makes the new Service headless again, further replacements would loop forever.
//
// The server accepts an update that asks for a cluster IP for a headless Service, but assigns none.
// Replace therefore recreates such a Service even if its manifest is unchanged, unless admission
// made it headless when it was created.
func TestServiceThatAWebhookMakesHeadlessIsReplacedOnce(t *testing.T) {
	f := keeptest.NewFixture(t)
	service := keeptest.FromJSONFields(t, `"apiVersion":"v1","kind":"Service",
		"metadata":{"namespace":"default","name":"db"}`)
	applyService := applyCallFor(f, service, keep.Replace)
	keeptest.Must(t, applyService())
	makeHeadless := func(obj client.Object) { f.PatchAsUser(obj, `{"spec":{"clusterIP":"None"}}`) }
	makeHeadless(keeptest.ServiceNamed("db"))
	f.MutateResponse = makeHeadless

	keeptest.Must(t, applyService())
	keeptest.WantError(t, applyService(), "the same as before")
	expect.Equal(t, "deletions sent", len(f.DeletionPolicies), 1)

	// Initial accepts what the webhook has done, also if it names a parent of the field.
	f.MustApply(keep.With(keeptest.ServiceNamed("db"), keep.Initial("spec")))
}
