// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Users copy the workloads and Services of these examples, and later add a label. That must change
// no selector. Otherwise the API server would reject the workload, whose selector is immutable, or
// the Service would silently lose its endpoints.
//
// The functions that build the children are not exported, and a test beside those of the scaffold
// would end up in every project. So an overlay adds two files of testdata/selectors to the package:
// the one with the name of the case builds the children, and check.go labels them.
func TestCopiedChildrenKeepSelectorsApartFromLabels(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds a test for each example: make test-long runs it")
	}

	const testdata = "test/integration/situations/testdata/selectors/"
	tests := []struct {
		name, dir string
		files     map[string]string // further files for the overlay
	}{
		{name: "guides", dir: "examples/guides"},
		{name: "patterns", dir: "examples/patterns"},
		{name: "tutorial", dir: tutorialDir, files: tutorialFiles(t)},
		{
			name: "database", dir: "examples/database/reconciler",
			files: renamePodLabels(t, "examples/database/reconciler/pods.go"),
		},
		{
			name: "scaffold", dir: "examples/operator/internal/controller",
			files: renamePodLabels(t, "examples/operator/internal/controller/website_children.go"),
		},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			children := readFile(t, testdata+tc.name+".go")
			check := readFile(t, testdata+"check.go")
			files := map[string]string{
				"added_children_test.go": children,
				"added_check_test.go":    packageClause.ReplaceAllString(check, packageClause.FindString(children)),
			}
			maps.Copy(files, tc.files)

			cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", writeOverlay(t, files), "-v", "-run=^TestAddedLabel$")
			cmd.Dir = filepath.Join(root, tc.dir)
			output, err := cmd.CombinedOutput()

			if err != nil || !strings.Contains(string(output), "--- PASS: TestAddedLabel") {
				t.Errorf("TestAddedLabel has not passed in %s: %v\n%s", tc.dir, err, output)
			}
		})
	}
}

var packageClause = regexp.MustCompile(`(?m)^package \w+`)

// renamePodLabels returns a file with another name for podLabels, the function in which users add
// their labels. The file in testdata/selectors then declares a podLabels that adds one.
func renamePodLabels(t *testing.T, file string) map[string]string {
	text := strings.Replace(readFile(t, file), "func podLabels(", "func originalPodLabels(", 1)
	return map[string]string{filepath.Base(file): text}
}
