// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import "testing"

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
