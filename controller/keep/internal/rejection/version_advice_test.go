// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rejection

import (
	"errors"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Only a failed conversion gets the advice to edit managedFields. It would not help with a field
// that the applied version itself lacks.
func TestVersionAdviceIsOnlyForFailedConversions(t *testing.T) {
	tests := []struct {
		name       string
		message    string
		wantAdvice bool
	}{
		{name: "old version lacks a field", message: ".spec.color: field not declared in schema", wantAdvice: true},
		{name: "old version is gone", message: "request to convert CR to an invalid group/version", wantAdvice: true},
		{
			name:    "applied version lacks a field",
			message: "failed to create typed patch object (a/b): .spec.color: field not declared in schema",
		},
		{name: "other failure", message: "etcdserver: request timed out"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			serverErr := apierrors.NewInternalError(errors.New(test.message))
			serverErr.ErrStatus.Message = test.message // the server sends these without a prefix

			got := WithVersionAdvice(serverErr)

			expect.Equal(t, "has the advice", strings.Contains(got.Error(), "managedFields"), test.wantAdvice)
			expect.ErrorIs(t, "result", got, serverErr)
		})
	}
}
