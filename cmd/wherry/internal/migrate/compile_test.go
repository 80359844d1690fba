// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"strings"
	"testing"
)

// "It builds." must cover the files with a build tag, but not those that no user's build includes.
func TestVerdictCoversFilesWithBuildTags(t *testing.T) {
	setUpProxy(t)
	dir, wherry := newOperator(t, t.TempDir()), newCheckout(t, t.TempDir())
	const broken = "\n\npackage other\nvar _ = missing"
	writeFiles(t, dir, files{
		"good/good_test.go": "//go:build integration\n\npackage good",
		"other/ignored.go":  "//go:build ignore" + broken,
		"other/tools.go":    "//go:build tools" + broken,
		"other/generate.go": "//go:build generate\n\npackage other\nimport _ \"cmd/gofmt\"",
		"other/platform.go": "//go:build plan9" + broken,
		"other/future.go":   "//go:build go1.99" + broken,
	})
	wantContains(t, mustMigrate(t, wherry, dir), "It builds.\n")

	writeFiles(t, dir, files{"e2e/e2e_test.go": "//go:build e2e && !plan9" + broken})
	output := mustMigrate(t, wherry, dir)
	wantContains(t, output, "It builds, but not with the build tag e2e:", "e2e_test.go:4:9: undefined: missing")
	wantNotContains(t, output, "It builds.", "integration")
}

// A large build reports each tenth of its packages, without mixing their names into the errors. A
// build that is nearly all cached reports nothing.
func TestProgressOfALargeBuild(t *testing.T) {
	setUpProxy(t)
	dir, wherry := newOperator(t, t.TempDir()), newCheckout(t, t.TempDir())
	for i := range manyPackages {
		writeFiles(t, dir, files{fmt.Sprintf("part%d/part.go", i): "package part"})
	}
	writeFiles(t, dir, files{"broken/broken.go": "package broken\nvar _ = missing"})

	var first strings.Builder
	err := Run(t.Context(), &first, wherry, dir)

	wantContains(t, fmt.Sprint(err), "does not build yet")
	for percent := 10; percent <= 80; percent += 10 {
		wantCount(t, first.String(), fmt.Sprintf("... %d%% of the packages, ", percent), 1)
	}
	wantContains(t, first.String(), "It does not build yet:\n\nbroken/broken.go:2:9: undefined: missing\n")
	wantNotContains(t, first.String(), "part1")

	writeFiles(t, dir, files{"broken/broken.go": "package broken"})
	wantNotContains(t, mustMigrate(t, wherry, dir), "of the packages")
}
