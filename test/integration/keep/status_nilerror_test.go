// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/internal/expect"
)

// An error whose methods panic must not leave Ready=True.
func TestNilPointerAsTheErrorIsNotReady(t *testing.T) {
	var nilErr *apierrors.StatusError

	for name, test := range map[string]struct {
		workErr   error
		wantPanic bool
	}{
		"alone":  {workErr: nilErr},
		"joined": {workErr: errors.Join(nilErr), wantPanic: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.runStatus(doNothing))
			defer func() {
				hasPanicked := recover() != nil
				f.wantConditions(reconciling("Retrying"))
				expect.Equal(t, "has panicked", hasPanicked, test.wantPanic)
			}()

			err := f.runStatus(func(context.Context, *Site) error { return test.workErr })

			f.wantError(err, "nil *errors.StatusError")
		})
	}
}
