// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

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
	"github.com/wherry-dev/wherry/internal/expect"
)

// With the rule Replace, Apply deletes and recreates a child whose immutable fields have changed.
// After the rejected apply it sends a "live get" past the cache, a "dry-run create" of the new
// child, a "dry-run patch" of the old one, and only then the "delete". The tests hook into these
// requests.

func (f *fixture) applyWithReplace(child client.Object) error {
	return f.apply(keep.With(child, keep.Replace))
}

// createImmutableChild applies a child with the rule Replace, and makes the server reject each
// change to it. A later object of the same name is accepted.
func (f *fixture) createImmutableChild(child client.Object) client.Object {
	must(f.t, f.applyWithReplace(child))
	rejectWhileItExists := func() error {
		stored := clone(child)
		err := f.Client.Get(f.t.Context(), client.ObjectKeyFromObject(child), stored)
		if err == nil && stored.GetUID() == child.GetUID() {
			return errImmutable
		}
		return nil
	}
	f.hooks["apply "+f.kindAndName(child)] = rejectWhileItExists
	f.hooks["dry-run patch "+f.kindAndName(child)] = rejectWhileItExists
	return child
}

// childByDeletionPolicy builds versions of a child for each policy that a replacement uses. The
// pods of a StatefulSet keep running, whereas those of a Job must end before it runs again.
var childByDeletionPolicy = map[metav1.DeletionPropagation]func(version string) client.Object{
	"Background": func(version string) client.Object { return configMapWithText("home", version) },
	"Orphan":     func(version string) client.Object { return dbStatefulSet(version + "Gi") },
	"Foreground": func(version string) client.Object {
		spec := batchv1.JobSpec{Template: podTemplate("db:" + version)}
		return &batchv1.Job{ObjectMeta: named("migrate"), Spec: spec}
	},
}

func TestReplacementUsesThePolicyOfItsKind(t *testing.T) {
	for policy, childAtVersion := range childByDeletionPolicy {
		t.Run(string(policy), func(t *testing.T) {
			f := newFixture(t)
			old := f.createImmutableChild(childAtVersion("1"))
			replacement := childAtVersion("2")

			must(t, f.applyWithReplace(replacement))

			f.wantUnchanged(replacement) // Apply has filled it with the stored version
			expect.Equal(t, "the child has a new UID", replacement.GetUID() != old.GetUID(), true)
			expect.Equal(t, "deletion policies", f.deletionPolicies, []metav1.DeletionPropagation{policy})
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
		{verb: "get", serverErr: errUnavailable},
		{verb: "apply", serverErr: errUnavailable},
		{verb: "apply", serverErr: errDenied, wantRefused: true},
		{verb: "live get", serverErr: errUnavailable, wantRefused: true}, // reports the rejected apply
		{verb: "dry-run create", serverErr: errUnavailable},
		{verb: "dry-run create", serverErr: errDenied, wantRefused: true},
		{verb: "dry-run create", serverErr: errImmutable, wantRefused: true},
		{verb: "dry-run patch", serverErr: errUnavailable},
		{verb: "dry-run patch", serverErr: errDenied, wantRefused: true},
		{verb: "dry-run patch", serverErr: nil, wantRefused: true}, // so no field is immutable
		{verb: "delete", serverErr: errUnavailable},
	}
	for _, tc := range tests {
		for policy, childAtVersion := range childByDeletionPolicy {
			name := fmt.Sprintf("%s/%s/%s", policy, tc.verb, apierrors.ReasonForError(tc.serverErr))
			t.Run(name, func(t *testing.T) {
				f := newFixture(t)
				old := f.createImmutableChild(childAtVersion("1"))
				f.failRequest(tc.verb+" "+f.kindAndName(old), tc.serverErr)

				err := f.applyWithReplace(childAtVersion("2"))

				if tc.wantRefused {
					wantReason(t, err, "Refused")
				} else {
					wantUnavailable(t, err)
				}
				f.wantUnchanged(old)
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
		"no rule":                    {text: "new", rule: noRule},
		"the same content":           {text: "old", rule: keep.Replace},
		"the owner is being deleted": {text: "new", rule: keep.Replace, ownerDeleted: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			old := f.createImmutableChild(configMapWithText("home", "old"))
			if tc.ownerDeleted {
				f.startDeletingSite()
			}

			err := f.apply(keep.With(configMapWithText("home", tc.text), tc.rule))

			wantReason(t, err, "Refused")
			f.wantUnchanged(old)
		})
	}
}

// If the name comes to belong to somebody else during a replacement, their object is left alone.
func TestReplacementBesideAnotherWriter(t *testing.T) {
	for _, verb := range []string{"live get", "dry-run create", "delete"} {
		t.Run("orphaned before the "+verb, func(t *testing.T) {
			f := newFixture(t)
			old := f.createImmutableChild(configMapWithText("home", "old"))
			f.beforeNext(verb+" ConfigMap home", func() { f.patchAsUser(old, removeOwners) })

			err := f.applyWithReplace(configMapWithText("home", "new"))

			wantReason(t, err, "NameTaken")
			f.wantUnchanged(old)
		})
		t.Run("another object before the "+verb, func(t *testing.T) {
			f := newFixture(t)
			old := f.createImmutableChild(configMapWithText("home", "old"))
			theirs := configMap("home") // is immutable too
			f.hooks["dry-run patch ConfigMap home"] = func() error { return errImmutable }
			f.beforeNext(verb+" ConfigMap home", func() {
				f.deleteAsUser(old)
				f.createAsUser(theirs)
			})

			err := f.applyWithReplace(configMapWithText("home", "new"))

			wantReason(t, err, "NameTaken")
			f.wantUnchanged(theirs)
		})
	}
	t.Run("another object after the delete", func(t *testing.T) {
		f := newFixture(t)
		f.createImmutableChild(configMapWithText("home", "old"))
		theirs := configMap("home")
		f.beforeNext("delete ConfigMap home", func() {
			f.beforeNext("live get ConfigMap home", func() { f.createAsUser(theirs) })
		})

		err := f.applyWithReplace(configMapWithText("home", "new"))

		wantReason(t, err, "NameTaken")
		f.wantUnchanged(theirs)
	})
}

func TestReplacementIsCreatedOnceTheOldChildIsGone(t *testing.T) {
	t.Run("deleted by somebody else", func(t *testing.T) {
		f := newFixture(t)
		old := f.createImmutableChild(configMapWithText("home", "old"))
		f.beforeNext("delete ConfigMap home", func() { f.deleteAsUser(old) })

		must(t, f.applyWithReplace(configMapWithText("home", "new")))

		f.wantOwners(configMap("home"), "blog")
	})
	t.Run("held by a finalizer", func(t *testing.T) {
		f := newFixture(t)
		old := f.createImmutableChild(configMapWithText("home", "old"))
		f.patchAsUser(old, setOtherFinalizer)

		for range 2 {
			wantReason(t, f.applyWithReplace(configMapWithText("home", "new")), "ChildDeleting")
		}

		f.patchAsUser(configMap("home"), removeFinalizers)
		must(t, f.applyWithReplace(configMapWithText("home", "new")))
		expect.Equal(t, "deletions sent", len(f.deletionPolicies), 1)
	})
}

// The dry-run patch must act like an Update: it replaces all content, and only in the version that
// was read. The test captures that patch, and sends it for real.
func TestDryRunBeforeAReplacementStandsForAnUpdate(t *testing.T) {
	f := newFixture(t)
	old := f.createImmutableChild(configMapWithText("home", "old"))
	replacement := configMap("home")
	replacement.Labels = map[string]string{"new": "label"}
	replacement.BinaryData = map[string][]byte{"new": {1}}
	f.failRequest("delete ConfigMap home", errUnavailable) // keeps the old child
	wantUnavailable(t, f.applyWithReplace(replacement))
	patch := client.RawPatch(types.JSONPatchType, []byte(f.lastBody["patch"]))

	patched := configMap("home")
	must(t, f.Client.Patch(f.ctx, patched, patch))

	expect.Equal(t, "keys in data", len(patched.Data), 0)
	expect.Equal(t, "keys in binaryData", len(patched.BinaryData), 1)
	expect.Equal(t, "labels, the new one and keep's two", len(patched.Labels), 3)
	expect.Equal(t, "same content hash annotation", maps.Equal(patched.Annotations, old.GetAnnotations()), false)

	// The object has a new version now, so the same patch fails.
	wantConflict(t, f.Client.Patch(f.ctx, patched, patch))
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
			f := newFixture(t)
			headless := serviceNamed("db")
			headless.Spec.ClusterIP = "None"
			must(t, f.applyWithReplace(headless))

			err := f.apply(keep.With(&corev1.Service{ObjectMeta: named("db"), Spec: tc.spec}, tc.rule))

			expect.Equal(t, fmt.Sprintf("rejected (%v)", err), err != nil, tc.wantErr)
			expect.Equal(t, "replaced", len(f.deletionPolicies) > 0, tc.wantReplaced)
		})
	}
}

// If a webhook makes the new Service headless again, further replacements would loop forever.
func TestServiceThatAWebhookMakesHeadlessIsReplacedOnce(t *testing.T) {
	f := newFixture(t)
	service := fromJSONFields(t, `"apiVersion":"v1","kind":"Service",
		"metadata":{"namespace":"default","name":"db"}`)
	applyService := f.applyCallFor(service, keep.Replace)
	must(t, applyService())
	makeHeadless := func(obj client.Object) { f.patchAsUser(obj, `{"spec":{"clusterIP":"None"}}`) }
	makeHeadless(serviceNamed("db"))
	f.mutateResponse = makeHeadless

	must(t, applyService())
	wantError(t, applyService(), "the same as before")
	expect.Equal(t, "deletions sent", len(f.deletionPolicies), 1)

	// Initial accepts what the webhook has done, also if it names a parent of the field.
	f.mustApply(keep.With(serviceNamed("db"), keep.Initial("spec")))
}
