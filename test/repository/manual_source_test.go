// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The templates are no valid Go, so these tests search the text of the source instead of parsing it.

const templatesDir = "cmd/wherry/internal/scaffold/templates"

var (
	// reasonInSource captures a reason that is a constant, the first argument of a Waiting or Stalled
	// error, or the reason of an event or a ready object.
	reasonInSource = regexp.MustCompile(`(?:\b[Rr]eason\w* += |\b(?:Waiting|Stalled|Deleting)\(\s*|` +
		`\bPolling\(\w+, |\bEventType\w+, |\bSetReadyReason\(ctx, )"([A-Z]\w+)"`)
	// flagInSource captures the name of a flag where it is defined, or where a constant names it.
	flagInSource = regexp.MustCompile(`(?:\b(?:flags|fs)\.(?:\w*Var\(.*?, |Func\()|FlagName += )"([a-z][a-z0-9-]*)"`)

	firstCell    = regexp.MustCompile(`(?m)^\| ([^|]+) \|`)
	reasonInPage = regexp.MustCompile("`([A-Z]\\w+)`")
	flagInPage   = regexp.MustCompile("`--([a-z0-9-]+)`")
)

// Whoever is on call has only docs/operating.md, so it must explain each reason that the library or a
// template reports, and no reason that they have stopped reporting.
func TestManualExplainsEachReason(t *testing.T) {
	const page = "docs/operating.md"
	inSource := findInSource(t, reasonInSource, "controller", templatesDir)
	checkFoundAtLeast(t, "reasons", len(inSource), 40)

	reasons := section(t, page, "Reasons")
	inTables := captured(reasonInPage, firstColumn(reasons))

	// The reasons of the operator's own records need no remedy, so a paragraph lists them.
	_, records, _ := strings.Cut(reasons, "\n### Events and other conditions\n")
	records, _, _ = strings.Cut(records, "\n### ")
	explained := append(captured(reasonInPage, records), inTables...)

	for _, reason := range slices.Sorted(maps.Keys(inSource)) {
		if !slices.Contains(explained, reason) {
			t.Errorf("%s has no row for the reason %s, which %s reports", page, reason, inSource[reason])
		}
	}
	for _, reason := range inTables {
		if inSource[reason] == "" {
			t.Errorf("%s has a row for the reason %s, which nothing reports", page, reason)
		}
	}
}

// docs/settings.md must list exactly the flags of a generated operator.
func TestManualListsEachFlag(t *testing.T) {
	const page = "docs/settings.md"
	inSource := findInSource(t, flagInSource, "client", "controller", "manager", "webhook", templatesDir)
	checkFoundAtLeast(t, "flags", len(inSource), 30)

	listed := captured(flagInPage, firstColumn(section(t, page, "Flags")))

	for _, name := range slices.Sorted(maps.Keys(inSource)) {
		if !slices.Contains(listed, name) {
			t.Errorf("%s has no row for the flag --%s, which %s defines", page, name, inSource[name])
		}
	}
	for _, name := range listed {
		if inSource[name] == "" {
			t.Errorf("%s has a row for the flag --%s, which nothing defines", page, name)
		}
	}
}

// findInSource maps each name that pattern captures to one of the files that contain it. It searches
// the Go files and templates in folders, apart from their comments, and from tests and their helpers.
func findInSource(t *testing.T, pattern *regexp.Regexp, folders ...string) map[string]string {
	t.Helper()
	isForTests := regexp.MustCompile(`_test\.go$|test/|testdata/`)
	commentLine := regexp.MustCompile(`(?m)^\s*//.*$`)

	files := readAll(t, ".go")
	maps.Copy(files, readAll(t, ".txtar"))

	found := map[string]string{}
	for path, text := range files {
		path = filepath.ToSlash(path)
		if !withinAny(path, folders) || isForTests.MatchString(path) {
			continue
		}
		for _, name := range captured(pattern, commentLine.ReplaceAllString(text, "")) {
			found[name] = path
		}
	}
	return found
}

// section returns the text below a page's second-level heading, including its subsections.
func section(t *testing.T, page, title string) string {
	t.Helper()
	_, text, found := strings.Cut(readText(t, page), "\n## "+title+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, title)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// firstColumn returns the first cell of each table row in text, one on each line.
func firstColumn(text string) string { return strings.Join(captured(firstCell, text), "\n") }

// captured returns the first group of each match of pattern in text.
func captured(pattern *regexp.Regexp, text string) (groups []string) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}
