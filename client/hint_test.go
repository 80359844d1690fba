// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A webhook can pass on the NotFound of its own read. That says nothing about collections.
func TestDeniedDeleteAllOfGetsNoHint(t *testing.T) {
	const message = `admission webhook "pods.example.com" denied the request: secrets "policy" not found`
	denialErr := apierrors.NewNotFound(schema.GroupResource{Resource: "secrets"}, "policy")
	denialErr.ErrStatus.Message = message

	err := new(requestSender).addHint(t.Context(), &request{verb: VerbDeleteAllOf}, &resource{}, denialErr)

	expect.Equal(t, "error", err.Error(), message)
}
