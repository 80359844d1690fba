// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A denial with status 409 is not retried quietly, unless it only passes on a real conflict.
func TestDenialIsNoConflict(t *testing.T) {
	tests := map[string]bool{
		`the object has been modified`:                                           true,
		`admission webhook "a" denied the request: the object has been modified`: true,
		`admission webhook "a" denied the request: the name is taken`:            false,
		`policy 'p' with binding 'b' denied request: the name is taken`:          false,
	}
	for message, want := range tests {
		err := apierrors.NewConflict(schema.GroupResource{Resource: "pods"}, "web", nil)
		err.ErrStatus.Message = message

		expect.Equal(t, "Conflict matches "+message, Conflict.Matches(err), want)
	}
}
