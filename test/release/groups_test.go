// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import "testing"

// Two kinds with the same name in different API groups can each move to a new API version. One of
// them uses the conversion from docs/versions.md.
//
// The commands and their expected output are the code blocks of the Markdown file.
func TestTwoGroups(t *testing.T) {
	if testing.Short() {
		t.Skip("running a project in two states takes a minute or more, and needs kubectl and helm")
	}
	followPage(t, "test/release/testdata/two-groups.md")
}
