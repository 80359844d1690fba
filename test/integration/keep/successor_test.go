// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// If another object has taken the name, no field of it may get into the caller's object. Otherwise
// a second call would remove the successor's finalizer.
func TestFinalizerCallsLeaveTheSuccessorAlone(t *testing.T) {
	forms := map[string]client.Object{
		"typed":        &corev1.ConfigMap{},
		"unstructured": &unstructured.Unstructured{},
		"metadata":     &metav1.PartialObjectMetadata{},
	}
	readers := map[string]func(*fixture) client.Reader{
		"live":   func(*fixture) client.Reader { return liveClient },
		"cached": func(f *fixture) client.Reader { return f.cachedClient(ctrl.Options{}) },
	}

	for formName, blank := range forms {
		for readerName, newReader := range readers {
			t.Run(formName+", "+readerName, func(t *testing.T) {
				f := newFixture(t)
				create := func(text string) *corev1.ConfigMap {
					page := f.configMap("page", text)
					page.Labels = map[string]string{text: "yes"}
					page.Finalizers = []string{"example.com/" + text, backupFinalizer}
					f.create(page)
					return page
				}
				first := create("first")
				obj := blank.DeepCopyObject().(client.Object)
				obj.GetObjectKind().SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMap"))
				f.must(liveClient.Get(t.Context(), client.ObjectKeyFromObject(first), obj))
				want := obj.DeepCopyObject().(client.Object)

				f.removeFinalizers(first)
				f.delete(first)
				successor := create("second")
				reader := newReader(f)

				f.must(client.RemoveFinalizer(t.Context(), liveClient, reader, obj, backupFinalizer))
				f.must(client.RemoveFinalizer(t.Context(), liveClient, reader, obj, backupFinalizer))
				addErr := client.AddFinalizer(t.Context(), liveClient, reader, obj, "example.com/new")

				expect.Equal(t, "the caller's object", obj, want)
				f.wantAPIError(addErr, metav1.StatusReasonNotFound)
				f.wantUnchanged(successor)
			})
		}
	}
}
