// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// CheckSpecs skips the remaining updates only for an operator that seems to ignore all of them.
func TestIgnoresUpdates(t *testing.T) {
	var (
		ignored    = &trial{update: outcome{stored: true}}
		reconciled = &trial{update: outcome{stored: true, reconciled: true}}
		rejected   = &trial{update: outcome{rejection: errRejected}}
	)
	tests := map[string]struct {
		trials []*trial
		want   bool
	}{
		"three are ignored":   {trials: []*trial{ignored, ignored, ignored}, want: true},
		"another is noticed":  {trials: []*trial{reconciled, ignored, ignored, ignored}},
		"one is never stored": {trials: []*trial{ignored, rejected, ignored}},
	}
	for name, tc := range tests {
		expect.Equal(t, name, ignoresUpdates(tc.trials), tc.want)
	}
}
