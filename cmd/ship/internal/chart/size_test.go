// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
)

// A large CRD can exceed two limits, and each has a warning. kubectl apply copies the object into
// an annotation of at most 256 KiB. Helm stores it twice, compressed, in a Secret of at most 1 MiB.
func TestSizeWarnings(t *testing.T) {
	t.Parallel()
	tests := []struct {
		crdKiB                            int
		wantApplyWarning, wantHelmWarning bool
	}{
		{crdKiB: 255},
		{crdKiB: 257, wantApplyWarning: true},
		{crdKiB: 700, wantApplyWarning: true, wantHelmWarning: true},
	}
	for _, tc := range tests {
		t.Run(fmt.Sprintf("%d KiB", tc.crdKiB), func(t *testing.T) {
			// Random bytes compress badly. Each becomes two hex digits.
			noise := make([]byte, tc.crdKiB*1024/2)
			_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // never fails
			largeSpec := fmt.Sprintf("scope: Namespaced, description: x%x", noise)
			chart := newChart(t, operatorYAML(t, withCRDSpec(largeSpec)))

			var checkOutput, makeOutput strings.Builder
			must(t, CheckInstaller(&checkOutput, chart.projectDir, filepath.Join(chart.projectDir, InstallerFile)))
			must(t, Make(t.Context(), &makeOutput, chart.projectDir))

			wantMention(t, checkOutput.String(), "backups.acme.io", tc.wantApplyWarning)
			wantMention(t, checkOutput.String(), "--server-side", tc.wantApplyWarning)
			wantMention(t, makeOutput.String(), "maxDescLen=0", tc.wantHelmWarning)
		})
	}
}

// wantMention checks that output contains text if want is true, and otherwise that it does not.
func wantMention(t *testing.T, output, text string, want bool) {
	t.Helper()
	if got := strings.Contains(output, text); got != want {
		t.Errorf("the output mentions %q: %t, want %t:\n%s", text, got, want, output)
	}
}
