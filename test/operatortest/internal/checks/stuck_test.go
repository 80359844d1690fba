// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// A slow cleanup gets the whole timeout, but a stuck one does not get it for each variant.
func TestCleanupLimit(t *testing.T) {
	var (
		readySample     = deletion{variant: variants.Variant{Name: ownSpecName, OnlyOmits: true}, wasReady: true}
		readyChange     = deletion{variant: variants.Variant{Name: "with spec.size=2"}, wasReady: true}
		unreadyChange   = deletion{variant: variants.Variant{Name: "with spec.size=2"}}
		unreadyOmission = deletion{variant: variants.Variant{Name: "without spec.size", OnlyOmits: true}}
	)
	tests := map[string]struct {
		stuckBefore []stuckDeletion
		deletion    deletion
		want        int
	}{
		"a ready object":               {deletion: readyChange, want: subject.WholeTimeout},
		"an omission":                  {deletion: unreadyOmission, want: subject.WholeTimeout},
		"an invented value that waits": {deletion: unreadyChange, want: subject.LongWait},
		"after a stuck ready object":   {stuckBefore: []stuckDeletion{{deletion: readyChange}}, deletion: readyChange, want: subject.LongWait},
		"after a stuck unready object": {
			stuckBefore: []stuckDeletion{{deletion: unreadyOmission}},
			deletion:    readyChange, want: subject.WholeTimeout,
		},
		"after a stuck sample": {stuckBefore: []stuckDeletion{{deletion: readySample}}, deletion: readyChange, want: subject.MediumWait},
	}
	for name, tc := range tests {
		expect.Equal(t, name, cleanupLimit(tc.deletion, tc.stuckBefore), tc.want)
	}
}
