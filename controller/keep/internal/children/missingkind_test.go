// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
)

// The error for a child whose kind is missing from Children.Kinds names the list type to add. It
// also keeps its earlier text, which programs may match.
func TestMissingKindNamesItsListType(t *testing.T) {
	f := keeptest.NewFixture(t)

	err := f.ApplyChildren(keeptest.SecretNamed("key"))

	keeptest.WantError(t, err, "the kind would never be pruned: add an empty list of it to Children.Kinds")
	keeptest.WantError(t, err, "the list type is SecretList")
	keeptest.WantReason(t, err, "Refused")
}
