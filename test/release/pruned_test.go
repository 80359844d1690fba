// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// make test fails for exactly the fields whose content the API server drops, and says what to write.
func TestPrunedFields(t *testing.T) {
	if testing.Short() {
		t.Skip("building and testing a project takes a minute")
	}
	t.Parallel()
	dir := newProject(t, "preview", "--module example.com/preview --group env.example.com --kind Preview")
	shell(t, dir, "rm test/e2e/preview_*_test.go")
	shell(t, ".", "cp -R testdata/pruned/. '"+dir+"'")
	insertAfter(t, filepath.Join(dir, "api/v1alpha1/preview_types.go"), "type PreviewSpec struct {", "\nFields `json:\",inline\"`\n")

	// The real module would raise all of the project's k8s.io modules.
	shell(t, dir, "go mod edit -require k8s.io/apiextensions-api@v0.0.0 -replace k8s.io/apiextensions-api=./stub && go mod tidy")

	output, err := makeTest(t, dir)

	if err == nil {
		t.Fatalf("make test passed, want it to fail:\n%s", output)
	}
	fieldsAfter := func(prefix string) string {
		var names []string
		for _, match := range regexp.MustCompile(prefix+` \.spec\.(\w+)`).FindAllStringSubmatch(output, -1) {
			names = append(names, match[1])
		}
		slices.Sort(names)
		return strings.Join(slices.Compact(names), " ")
	}
	const lost = "byName list markedMap moved open own unstructured"
	equal(t, "fields that the server has changed", fieldsAfter("the server has changed"), lost)
	equal(t, "fields that make test names", fieldsAfter("would drop the content of"), lost)
	contains(t, output,
		".spec.moved (v1.JSON): import JSON from k8s.io/apiextensions-apiserver/",
		".spec.own (v1alpha1.Raw): write // +kubebuilder:pruning:PreserveUnknownFields above the field")
	if t.Failed() {
		t.Log(output)
	}
}
