// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// The generated code explains how to handle the status right where users edit it: at the top of the
// status struct, and above the reconciler's sync method.
func TestCommentsWarnOfMistakesWithTheStatus(t *testing.T) {
	const (
		hintInStatus  = "VaultStatus struct {\n\t// Give each field the marker +optional."
		hintAboveSync = "For Ready=False, return keep.Waiting.\nfunc (r *VaultReconciler) sync("
	)
	tests := []struct{ template, want string }{
		{template: "kind", want: hintInStatus},
		{template: "example", want: hintAboveSync},
		{template: "controller", want: hintAboveSync},
	}
	for _, tc := range tests {
		t.Run(tc.template, func(t *testing.T) {
			files, err := project.Execute(project.Values{Kind: "Vault"}, tc.template)

			must(t, err)
			if got := string(files[0].Data); !strings.Contains(got, tc.want) {
				t.Errorf("%s does not contain %q:\n%s", files[0].Name, tc.want, got)
			}
		})
	}
}
