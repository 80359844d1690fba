// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"path/filepath"
	"regexp"
	"testing"
)

// selectorFromLabels matches a selector whose value is also the labels of an object or of its pods,
// such as "MatchLabels: labels}", "Selector: podLabels(obj)" or "Selector: obj.Labels".
var selectorFromLabels = regexp.MustCompile(`(Selector|MatchLabels): +(labels[,}]|podLabels\(|\w+\.Labels\b)`)

// Users copy the Deployments and Services of these examples, and later add a label. So no selector
// may share its map with the labels. Otherwise the API server would reject the Deployment, whose
// selector is immutable, or the Service would silently lose its endpoints.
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
			if got := selectorFromLabels.FindString(readText(t, name)); got != "" {
				t.Errorf("%s has %q, want a selector with a map of its own", name, got)
			}
		}
	}
}
