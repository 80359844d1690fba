// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/wherry-dev/wherry/internal/expect"
)

// failingUpdates serves an object with the given finalizers, and answers each update with err.
type failingUpdates struct {
	dynamic.ResourceInterface
	finalizers []string
	err        error
}

func (f failingUpdates) Get(context.Context, string, metav1.GetOptions, ...string) (*unstructured.Unstructured, error) {
	object := &unstructured.Unstructured{}
	object.SetFinalizers(f.finalizers)
	return object, nil
}

func (f failingUpdates) Update(context.Context, *unstructured.Unstructured, metav1.UpdateOptions, ...string) (
	*unstructured.Unstructured, error,
) {
	return nil, f.err
}

// If Explore's own finalizer stays, the controllers must not be blamed for the stuck object.
func TestDeniedRemovalOfOwnFinalizerIsReported(t *testing.T) {
	gone := apierrors.NewNotFound(corev1.Resource("configmaps"), "child")
	denied := apierrors.NewNotFound(corev1.Resource("configmaps"), "parent")
	denied.ErrStatus.Message = `admission webhook "parents.example.com" denied the request: ` + denied.Error()

	for name, tc := range map[string]struct {
		finalizers      []string
		add             bool
		updateErr, want error
	}{
		"gone at the removal":  {finalizers: []string{slowDeletion}, updateErr: gone},
		"removal is denied":    {finalizers: []string{slowDeletion}, updateErr: denied, want: denied},
		"gone at the addition": {add: true, updateErr: gone},
		"addition is denied":   {add: true, updateErr: denied},
	} {
		child := dependent{client: failingUpdates{finalizers: tc.finalizers, err: tc.updateErr}, name: "child"}

		err := child.keep(t.Context(), tc.add)

		expect.ErrorIs(t, name, err, tc.want)
	}
}
