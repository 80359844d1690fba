// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Shipped code that deletes or rewrites users' data or files is tested before each merge.
func TestGateHasWhatCanLoseData(t *testing.T) {
	runs := runsOf(t, gateMode)
	for _, dir := range []string{
		"cmd/wherry",
		"cmd/wherry/internal/migrate",
		"cmd/wherry/internal/storage",
		"test/apiserver/program",
		"test/envtest",
		"test/integration/ship",
	} {
		if runs[dir] != 1 {
			t.Errorf("the gate tests %s %d times, want once: see gate.go", dir, runs[dir])
		}
	}
}

// go test ignores a name that matches nothing, so a renamed test would leave the gate unnoticed.
func TestGateNamesExistingTests(t *testing.T) {
	testName := regexp.MustCompile(`Test\w+`)
	for _, g := range gate {
		dir := path.Join(g.dir, g.packages[0])
		for _, name := range testName.FindAllString(strings.Join(g.flags, " "), -1) {
			if got := packagesWithTest(root, "^"+name+"$"); !slices.Contains(got, dir) {
				t.Errorf("group %q: %s is in the packages %q, want it in %s", g.name, name, got, dir)
			}
		}
	}
}
