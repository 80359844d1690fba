// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestSizeWarnings(t *testing.T) {
	t.Parallel()
	for size, want := range map[int][2]bool{255 << 10: {false, false}, 257 << 10: {true, false}, 700 << 10: {true, true}} {
		noise := make([]byte, size/2)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // never fails
		p := newProject(t, manifests(t, "operator", "scope: Namespaced", fmt.Sprintf("scope: Namespaced, description: x%x", noise)))
		var installer, chart strings.Builder
		must(t, CheckInstaller(&installer, string(p)))
		must(t, Make(t.Context(), &chart, string(p)))
		got := [2]bool{
			strings.Contains(installer.String(), "backups.acme.io") && strings.Contains(installer.String(), "--server-side"),
			strings.Contains(chart.String(), "maxDescLen=0"),
		}
		if got != want {
			t.Errorf("with %d KiB, got the warnings %v, want %v:\n%s%s", size>>10, got, want, &installer, &chart)
		}
	}
}
