// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package denial

import (
	"errors"
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Each NotFound means that the object is gone, except that of a webhook.
func TestIsGone(t *testing.T) {
	notFoundErr := apierrors.NewNotFound(schema.GroupResource{Resource: "pods"}, "web")
	deniedErr := &apierrors.StatusError{ErrStatus: notFoundErr.ErrStatus}
	deniedErr.ErrStatus.Message = `admission webhook "a.example.com" denied the request: pods "web" not found`
	namespaceErr := apierrors.NewNotFound(schema.GroupResource{Resource: "namespaces"}, "shop")

	// A removed CRD, or an aggregated API server, can answer with plain text instead of a Status.
	plainErr := apierrors.NewGenericServerResponse(404, "DELETE", schema.GroupResource{}, "", "404 page not found", 0, true)

	tests := map[string]struct {
		err  error
		want bool
	}{
		"no error":       {err: nil},
		"another error":  {err: errors.New("not found")},
		"of the server":  {err: notFoundErr, want: true},
		"of a mock":      {err: apierrors.NewNotFound(schema.GroupResource{}, ""), want: true},
		"of a namespace": {err: namespaceErr, want: true},
		"plain text":     {err: plainErr, want: true},
		"wrapped":        {err: fmt.Errorf("delete: %w", notFoundErr), want: true},
		"denial":         {err: deniedErr},
		"wrapped denial": {err: fmt.Errorf("delete: %w", deniedErr)},
	}
	for name, test := range tests {
		if got := IsGone(test.err); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
		if got := apierrors.IsNotFound(WithoutNotFound(test.err)); got != test.want {
			t.Errorf("%s: IsNotFound after WithoutNotFound: got %t, want %t", name, got, test.want)
		}
	}
}
