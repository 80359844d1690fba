// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The permission to inject a CA proves nothing: the operator must also use it. The example has that
// permission, and injects a CA only if it is given a Secret.
func TestWarnsUnlessTheOperatorInjectsACA(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		args        []string
		wantWarning bool
	}{
		"it injects a CA": {},
		"it injects none": {args: []string{"--webhook-cert-secret="}, wantWarning: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := mustParse(t, renderExample(t))
			p.Layout.IsMigrated = true
			p.HasOwnCA = true
			warnings := ""
			options := Options{Dir: exampleDir, Args: tc.args, Log: t.Output(), OnWarning: func(line string) { warnings += line }}

			rehearsal, err := start(t.Context(), options, p)
			harness.Must(t, err)
			harness.Must(t, rehearsal.Stop())

			expect.Equal(t, "has warned", warnings != "", tc.wantWarning)
			expect.Equal(t, "the warning is about the CA", strings.Contains(warnings, "has a CA only from the test"), tc.wantWarning)
		})
	}
}
