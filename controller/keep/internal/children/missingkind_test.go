// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import "testing"

// The error for a child whose kind is missing from Children.Kinds names the list type to add. It
// also keeps its earlier text, which programs may match.
func TestMissingKindNamesItsListType(t *testing.T) {
	f := newFixture(t)

	err := f.apply(secretNamed("key"))

	wantError(t, err, "the kind would never be pruned: add an empty list of it to Children.Kinds")
	wantError(t, err, "the list type is SecretList")
	wantReason(t, err, "Refused")
}
