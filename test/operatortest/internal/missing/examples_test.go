// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package missing

import (
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// People copy the examples and the code of the guides, so that code must cause no warning.
func TestExamplesAndGuidesHaveNoMarkerWarnings(t *testing.T) {
	const root = "../../../../"
	dirs := []string{root + "examples/guides", root + "examples"}
	modules, _ := filepath.Glob(root + "examples/*/go.mod") // the pattern is valid
	for _, module := range modules {
		dirs = append(dirs, filepath.Dir(module))
	}

	for _, dir := range dirs {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			project := Read(dir)

			expect.Equal(t, "has Go files", len(project.goFiles) > 0, true)
			expect.Equal(t, "warnings", project.MarkerWarnings(), "")
		})
	}
}
