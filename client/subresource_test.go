// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The parent is the object that has the subresource, here always "p" in the namespace "a". inForm
// returns it as a typed, unstructured or metadata-only object.

// The response updates the parent, but never its kind. A typed parent ignores a response of another
// kind, such as a Scale.
func TestParentTakesWhatItCanHoldOfASubresource(t *testing.T) {
	const (
		podJSON    = `{"apiVersion":"v1","kind":"Pod","metadata":{"resourceVersion":"8"}}`
		scaleJSON  = `{"apiVersion":"autoscaling/v1","kind":"Scale","metadata":{"resourceVersion":"8"}}`
		noKindJSON = `{"metadata":{"resourceVersion":"8"}}`
	)
	tests := map[string]struct{ form, response, wantVersion string }{
		"typed, its own kind":   {form: "typed", response: podJSON, wantVersion: "8"},
		"typed, no kind":        {form: "typed", response: noKindJSON, wantVersion: "8"},
		"typed, a Scale":        {form: "typed", response: scaleJSON, wantVersion: ""},
		"unstructured, a Scale": {form: "unstructured", response: scaleJSON, wantVersion: "8"},
		"metadata, a Scale":     {form: "metadata", response: scaleJSON, wantVersion: "8"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			server.respond("PATCH "+podPath+"/sub", rawReply(tc.response))
			subresource := server.client(Options{}).SubResource("sub")
			parent := inForm(t, tc.form, kindOfPod)
			originalKind := parent.GetObjectKind().GroupVersionKind()

			noError(t, subresource.Patch(t.Context(), parent, Merge, WithSubResourceBody(parent)))

			expect.Equal(t, "resourceVersion", parent.GetResourceVersion(), tc.wantVersion)
			expect.Equal(t, "kind", parent.GetObjectKind().GroupVersionKind(), originalKind)
		})
	}
}

// If the body lacks a name or namespace, the request has the parent's. The caller's body is not
// modified, and the URL is always the parent's.
func TestSubresourceBodyIsSentWithTheKeyOfItsParent(t *testing.T) {
	const bindingFormat = `{"apiVersion":"v1","kind":"Binding","target":{},"metadata":{"namespace":%q,"name":%q}}`
	parentKey := ObjectKey{Namespace: "a", Name: "p"}
	otherKey := ObjectKey{Namespace: "b", Name: "q"}
	tests := map[string]struct{ key, wantSent ObjectKey }{
		"no key":           {key: ObjectKey{}, wantSent: parentKey},
		"only a name":      {key: ObjectKey{Name: "p"}, wantSent: parentKey},
		"only a namespace": {key: ObjectKey{Namespace: "a"}, wantSent: parentKey},
		"a key of its own": {key: otherKey, wantSent: otherKey},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server, c := newForbiddingClient(t, Options{}) // so that no response overwrites the body
			body := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Namespace: tc.key.Namespace, Name: tc.key.Name}}

			createErr := c.SubResource("sub").Create(t.Context(), pod("p"), body)
			updateErr := c.SubResource("sub").Update(t.Context(), pod("p"), WithSubResourceBody(body))

			wantReason(t, "Create", createErr, metav1.StatusReasonForbidden)
			wantReason(t, "Update", updateErr, metav1.StatusReasonForbidden)
			expect.Equal(t, "key of the caller's body", ObjectKeyFromObject(body), tc.key)

			requireLen(t, "requests", server.Requests(), 2)
			wantBody := fmt.Sprintf(bindingFormat, tc.wantSent.Namespace, tc.wantSent.Name)
			for _, req := range server.Requests() {
				expect.Equal(t, req.Verb+" path", req.Path, podPath+"/sub")
				wantJSON(t, req.Verb+" body", req.Body, wantBody)
			}
		})
	}
}

// A blank subresource name addresses the object itself.
func TestSubresourceWithoutANameIsTheObject(t *testing.T) {
	server := newServer(t)
	server.respond("PUT "+podPath, object(http.StatusOK, pod("p")))

	noError(t, server.client(Options{}).SubResource(" ").Update(t.Context(), pod("p")))

	expect.Equal(t, "path", server.lastRequest().path, podPath)
}

// An update with a metadata-only body would erase the status, so the client rejects it.
func TestMetadataIsNoBodyForASubresourceOfACustomKind(t *testing.T) {
	_, c := newForbiddingClient(t, Options{})
	parent := inForm(t, "unstructured", widgetKind)
	body := inForm(t, "metadata", widgetKind)

	err := c.Status().Update(t.Context(), parent, WithSubResourceBody(body))

	expect.ErrorIs(t, "Update", err, errMetadataOnly)
}
