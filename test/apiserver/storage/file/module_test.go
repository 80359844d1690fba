// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// Kubernetes requires its own modules at v0.0.0, which does not exist, and go mod tidy copies that.
// Our replace lines do not apply to an importer of this package, where go list -m all would fail.
func TestModuleRequiresVersionsThatExist(t *testing.T) {
	data, err := os.ReadFile("../../go.mod")
	noError(t, err)

	for line := range strings.Lines(string(data)) {
		if slices.Contains(strings.Fields(line), "v0.0.0") {
			t.Errorf("go.mod requires %q, want the version of its replace line", strings.TrimSpace(line))
		}
	}
}
