// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// found returns the first group of each match of a pattern in a file of the repository.
func found(t *testing.T, file, pattern string) (groups []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, file))
	must(t, err)

	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(string(text), -1) {
		groups = append(groups, match[1])
	}
	if len(groups) == 0 {
		t.Fatalf("%s has nothing like %s", file, pattern)
	}
	return groups
}

func TestEachPackageBelongsToAPart(t *testing.T) {
	parts := strings.Fields(found(t, ".ci/full", `^parts=\((.*)\)`)[0])
	if jobs := strings.Split(found(t, ".github/workflows/full.yml", `part: \[(.*)\]`)[0], ", "); !slices.Equal(jobs, parts) {
		t.Errorf("the workflow has the parts %q, want those of .ci/full, %q", jobs, parts)
	}

	runs := map[string]int{}
	for _, part := range parts {
		switch part {
		case "lint", "next": // they do not use the table
		case "stock":
			runs["test/bench/stock"]++
		default:
			m, err := longMode.only(part)
			if part == "short" {
				m, err = beforeLongMode, nil
			}
			must(t, err)
			for dir, n := range runsOf(t, m) {
				runs[dir] += n
			}
		}
	}

	all := runsOf(t, fullMode)
	for _, dir := range foldersWithTests(t) {
		if want := max(all[dir], 1); runs[dir] != want {
			t.Errorf("the parts of .ci/full test %s %d times, want %d: see table.go", dir, runs[dir], want)
		}
	}
}

func TestGateHasRacesAndReleases(t *testing.T) {
	for pattern, want := range map[string]string{
		"./...": "-short -race", "./test/apiparity/released": "", "./test/apiserver/storage/file": "-short",
	} {
		steps, err := plan(root, gateMode, []string{pattern})
		must(t, err)
		if len(steps) != 1 || strings.Join(steps[0].flags[1:], " ") != want {
			t.Errorf("%s: got the steps %+v, want one with the flags %q", pattern, steps, want)
		}
	}
}

func TestFullRunUpgradesFromTheLastRelease(t *testing.T) {
	if want := found(t, "CHANGELOG.md", `^## \S+ \((\w+)\)`)[0]; lastRelease != want {
		t.Errorf("lastRelease in table.go is %s, want %s as in the changelog", lastRelease, want)
	}
}
