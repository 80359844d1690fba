// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

func TestCommentsWarnOfMistakesWithTheStatus(t *testing.T) {
	const aboveSync = "For Ready=False, return keep.Waiting.\nfunc (r *VaultReconciler) sync("
	for template, want := range map[string]string{
		"kind":       "VaultStatus struct {\n\t// Give each field the marker +optional.",
		"example":    aboveSync,
		"controller": aboveSync,
	} {
		files, err := project.Execute(project.Values{Kind: "Vault"}, template)
		must(t, err)
		if got := string(files[0].Data); !strings.Contains(got, want) {
			t.Errorf("%s: want %q in:\n%s", template, want, got)
		}
	}
}
