// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package compiler

import (
	"slices"
	"strings"
	"testing"
)

func TestUsersSettingStays(t *testing.T) {
	for before, want := range map[string]string{
		"HOME=/h":          "HOME=/h GOGC=400",
		"GOGC= HOME=/h":    "GOGC= HOME=/h GOGC=400",
		"GOGC=50 HOME=/h":  "GOGC=50 HOME=/h",
		"HOME=/h GOGC=off": "HOME=/h GOGC=off",
	} {
		if got := WithFewerCollections(strings.Fields(before)); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %q, want %s", before, got, want)
		}
	}
}
