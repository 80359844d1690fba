// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A wait gives up on a kind that the cluster does not serve, but only after every check has failed
// for that reason during unknownKindTimeout.
func TestAKindMustStayUnknown(t *testing.T) {
	otherErr := errors.New("other")
	unknownKindErr := &meta.NoKindMatchError{
		GroupKind:        schema.GroupKind{Group: "a.io", Kind: "Grant"},
		SearchedVersions: []string{"v1"},
	}
	// The checks are half a timeout apart.
	checks := []struct {
		name       string
		err        error
		wantGiveUp bool
	}{
		{name: "no error"},
		{name: "unrelated error", err: otherErr},
		{name: "timer starts", err: unknownKindErr},
		{name: "half the timeout", err: unknownKindErr},
		{name: "unrelated error resets the timer", err: otherErr},
		{name: "timer starts again", err: unknownKindErr},
		{name: "half the timeout again", err: unknownKindErr},
		{name: "whole timeout", err: unknownKindErr, wantGiveUp: true},
	}

	synctest.Test(t, func(t *testing.T) {
		var tracker unknownKind
		for _, check := range checks {
			expect.Equal(t, check.name, tracker.staysUnknown(check.err), check.wantGiveUp)
			time.Sleep(unknownKindTimeout / 2)
		}
	})
}
