// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package stock

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Without WHERRY_STOCK, the tests of wherry migrate-storage would pass on the embedded server instead.
func TestServerNamesItsFolder(t *testing.T) {
	const want = "WHERRY_STOCK=/stock/1.29"

	environment := Server{Folder: "/stock/1.29"}.Environment()

	if !slices.Contains(environment, want) {
		t.Errorf("environment = %q, want it to contain %q", environment, want)
	}
}

// The error names the missing program, and says how to get it.
func TestMissingProgramsAreExplained(t *testing.T) {
	empty := t.TempDir()
	for _, name := range []string{"PATH", "HOME", "XDG_CACHE_HOME"} {
		t.Setenv(name, empty)
	}

	for _, test := range []struct{ folder, wantMissing string }{
		{folder: "", wantMissing: `"micromamba"`},
		{folder: empty, wantMissing: filepath.Join(empty, "etcd")},
	} {
		t.Setenv(EnvFolders, test.folder)

		_, err := Find(t.Context(), t.TempDir(), false)

		what := "error with " + EnvFolders + "=" + test.folder
		expect.Contains(t, what, fmt.Sprint(err), test.wantMissing)
		expect.Contains(t, what, fmt.Sprint(err), installAdvice)
	}
}
