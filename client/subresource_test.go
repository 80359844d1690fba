// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestParentTakesWhatItCanHoldOfASubresource(t *testing.T) {
	const scale = `{"apiVersion":"autoscaling/v1","kind":"Scale","metadata":{"resourceVersion":"8"}}`
	for _, test := range []struct{ form, answer, version string }{
		{"typed", `{"apiVersion":"v1","kind":"Pod","metadata":{"resourceVersion":"8"}}`, "8"},
		{"typed", `{"metadata":{"resourceVersion":"8"}}`, "8"},
		{"typed", scale, ""},
		{"unstructured", scale, "8"},
		{"metadata", scale, "8"},
	} {
		s, parent := newServer(t), inForm(t, test.form, kindOfPod)
		s.respond("PATCH "+podPath+"/sub", rawReply(test.answer))
		kind := parent.GetObjectKind().GroupVersionKind()
		noError(t, s.client(Options{}).SubResource("sub").Patch(t.Context(), parent, Merge, WithSubResourceBody(parent)))
		if parent.GetResourceVersion() != test.version || parent.GetObjectKind().GroupVersionKind() != kind {
			t.Errorf("%+v: the parent has become %+v", test, parent)
		}
	}
}

func TestSubresourceBodyIsSentWithTheKeyOfItsParent(t *testing.T) {
	for given, want := range map[ObjectKey]string{
		{}:                          `"namespace":"a","name":"p"`,
		{Name: "p"}:                 `"namespace":"a","name":"p"`,
		{Namespace: "a"}:            `"namespace":"a","name":"p"`,
		{Namespace: "b", Name: "q"}: `"namespace":"b","name":"q"`,
	} {
		s, c := newForbiddingClient(t, Options{})
		body := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Namespace: given.Namespace, Name: given.Name}}
		for i, err := range []error{
			c.SubResource("sub").Create(t.Context(), pod("p"), body),
			c.SubResource("sub").Update(t.Context(), pod("p"), WithSubResourceBody(body)),
		} {
			if !apierrors.IsForbidden(err) || ObjectKeyFromObject(body) != given || s.Requests()[i].Path != podPath+"/sub" {
				t.Fatalf("%v: got %v after %v, and the body has become %v", given, err, s.Requests(), body)
			}
			wantJSON(t, "the request", s.Requests()[i].Body, `{"apiVersion":"v1","kind":"Binding","target":{},"metadata":{`+want+`}}`)
		}
	}
}

func TestSubresourceWithoutANameIsTheObject(t *testing.T) {
	s := newServer(t)
	s.respond("PUT "+podPath, object(200, pod("p")))
	noError(t, s.client(Options{}).SubResource(" ").Update(t.Context(), pod("p")))
}

func TestMetadataIsNoBodyForASubresourceOfACustomKind(t *testing.T) {
	_, c := newForbiddingClient(t, Options{})
	err := c.Status().Update(t.Context(), inForm(t, "unstructured", widgetKind), WithSubResourceBody(inForm(t, "metadata", widgetKind)))
	if !errors.Is(err, errMetadataOnly) {
		t.Errorf("got %v", err)
	}
}
