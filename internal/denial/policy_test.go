// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package denial

import (
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The API server words the denials of webhooks and of the two kinds of policy differently.
func TestEachWordingIsADenial(t *testing.T) {
	tests := map[string]bool{
		`admission webhook "a.example.com" denied the request: no`:            true,
		`admission webhook "a.example.com" denied the request without reason`: true,
		`ValidatingAdmissionPolicy 'p' with binding 'b' denied request: no`:   true,
		`policy "p" denied request: no`:                                       true,
		`User "web" cannot delete resource "pods"`:                            false,
		`open /data: permission denied`:                                       false,
	}
	for message, want := range tests {
		notFoundErr := apierrors.NewNotFound(schema.GroupResource{Resource: "pods"}, "web")
		notFoundErr.ErrStatus.Message = message

		expect.Equal(t, "Is for "+message, Is(errors.New(message)), want)
		expect.Equal(t, "IsGone for "+message, IsGone(notFoundErr), !want)
	}
}
