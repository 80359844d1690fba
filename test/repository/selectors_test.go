// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// selectorFromLabels matches a selector whose value is also the labels of an object or of its pods.
var selectorFromLabels = regexp.MustCompile(`(Selector|MatchLabels): +(labels[,}]|podLabels\(|\w+\.Labels\b)`)

// People copy these children, and later add a label. If that changed a selector too, the Deployment
// would be rejected, or the Service would lose its endpoints while its owner stays Ready.
func TestCopiedChildrenKeepSelectorsApartFromLabels(t *testing.T) {
	for _, pattern := range []string{
		"docs/children.md",
		"docs/tutorial.md",
		"examples/database/reconciler/*.go",
		"examples/operator/internal/controller/*.go",
		"examples/patterns/*.go",
		"test/internal/guides/*.go",
	} {
		names, err := filepath.Glob(pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("%s: got the files %q and the error %v, want at least one file", pattern, names, err)
		}

		for _, name := range names {
			code, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if got := selectorFromLabels.Find(code); got != nil {
				t.Errorf("%s has %q, want a selector with a map of its own", name, got)
			}
		}
	}
}
