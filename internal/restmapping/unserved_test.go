// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package restmapping

import (
	"errors"
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Only a Status that names an object proves that the object is gone, whatever its text says.
func TestIsUnserved(t *testing.T) {
	const oldText = "the server could not find the requested resource"
	sites := schema.GroupResource{Group: "example.com", Resource: "sites"}
	notFound := func(message string, details *metav1.StatusDetails) error {
		status := metav1.Status{Code: 404, Reason: metav1.StatusReasonNotFound, Message: message, Details: details}
		return &apierrors.StatusError{ErrStatus: status}
	}

	for name, test := range map[string]struct {
		err  error
		want bool
	}{
		"plain text":               {apierrors.NewGenericServerResponse(404, "PATCH", sites, "a", "404 page not found", 0, true), true},
		"a Status without details": {notFound("404 page not found", nil), true},
		"a Status without a name":  {notFound(oldText, &metav1.StatusDetails{}), true},
		"a wrapped Status":         {fmt.Errorf("patch: %w", notFound("any text", nil)), true},

		"a missing object":                   {apierrors.NewNotFound(sites, "a"), false},
		"a missing object, with a path text": {notFound(oldText, &metav1.StatusDetails{Name: "a"}), false},
		"another status":                     {apierrors.NewServiceUnavailable(oldText), false},
		"no status":                          {errors.New(oldText), false},
		"no error":                           {nil, false},
	} {
		expect.Equal(t, name+": IsUnserved", IsUnserved(test.err), test.want)

		result := WithoutUnserved(test.err)
		if test.want {
			expect.Equal(t, name+": the result of WithoutUnserved is NotFound", apierrors.IsNotFound(result), false)
			expect.Contains(t, name+": the result of WithoutUnserved", fmt.Sprint(result), test.err.Error())
		} else {
			expect.ErrorIs(t, name+": WithoutUnserved", result, test.err)
		}
	}
}
