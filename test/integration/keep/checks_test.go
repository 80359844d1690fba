// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// wantExists reads obj again.
func (f *fixture) wantExists(obj client.Object) {
	f.Helper()
	f.must(live.Get(f.Context(), client.ObjectKeyFromObject(obj), obj))
}

func (f *fixture) wantGone(obj client.Object) {
	f.Helper()
	if f.exists(obj) {
		f.Fatalf("got %+v, want NotFound", obj)
	}
}

func (f *fixture) wantDeleting(obj client.Object, want bool) {
	f.Helper()
	if deleting := !obj.GetDeletionTimestamp().IsZero(); deleting != want {
		f.Fatalf("%s has the deletionTimestamp %v; want one: %t", obj.GetName(), obj.GetDeletionTimestamp(), want)
	}
}

func (f *fixture) wantControlled(obj client.Object, want bool) {
	f.Helper()
	if metav1.IsControlledBy(obj, f.site) != want {
		f.Fatalf("%s has the controller %v; want the Site with the UID %s: %t", obj.GetName(), metav1.GetControllerOf(obj), f.site.UID, want)
	}
}

// wantReady checks the Site as it was last read.
func (f *fixture) wantReady() {
	f.Helper()
	if !meta.IsStatusConditionTrue(f.site.Status.Conditions, "Ready") {
		f.Fatalf("got the conditions %+v, want Ready=True", f.site.Status.Conditions)
	}
}

func (f *fixture) wantAPIError(err error, want metav1.StatusReason) {
	f.Helper()
	if got := apierrors.ReasonForError(err); got != want {
		f.Fatalf("got the error %v with the reason %q, want %q", err, got, want)
	}
}

func (f *fixture) wantText(got, part string) {
	f.Helper()
	if !strings.Contains(got, part) {
		f.Fatalf("got %s\nwant a text with %s", got, part)
	}
}

func (f *fixture) wantNoText(got, part string) {
	f.Helper()
	if strings.Contains(got, part) {
		f.Fatalf("got %s\nwant a text without %s", got, part)
	}
}
