// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// An earlier release gets all arguments but the flags that only the working tree defines.
func TestSplitNewFlags(t *testing.T) {
	for args, want := range map[string]string{
		"--old=1 --new=2 --of-a-library=3": "--old=1 --of-a-library=3",
		"--new 2 --old 1":                  "--old 1",
		"-new --old new":                   "--old new",
		"--new=2 run":                      "run",
	} {
		old, _ := splitNewFlags(strings.Fields(args), `"old"`, `"old" "new"`)

		expect.Equal(t, "release's part of "+args, strings.Join(old, " "), want)
	}
}
