// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	// usedMetric matches the name of a metric that Wherry exports, by its prefix.
	usedMetric = regexp.MustCompile(`\b(?:controller_runtime|wherry|workqueue|rest_client|leader_election)_[a-z_]+`)
	// quotedName captures the content of a Go string literal such as "reconcile_total".
	quotedName = regexp.MustCompile(`"([a-z_]+)"`)
)

// TestDashboardMetrics checks that the metrics named in the dashboard, in the alerts
// and in the page about debugging exist.
func TestDashboardMetrics(t *testing.T) {
	dashboard := readText(t, "docs/dashboard.json")
	if !json.Valid([]byte(dashboard)) {
		t.Error("docs/dashboard.json is not valid JSON")
	}
	docs := dashboard + readText(t, "docs/debugging.md") + readText(t, "docs/alerts.yaml")
	literals := stringLiteralsIn(t, "cache", "controller", "manager", "webhook")

	used := usedMetric.FindAllString(docs, -1)
	for _, name := range used {
		name = strings.TrimSuffix(name, "_bucket") // Prometheus adds this to a histogram's name
		if !isDeclaredMetric(name, literals) {
			t.Errorf("the metric %s does not exist", name)
		}
	}
	checkFoundAtLeast(t, "metrics", len(used), 20)
}

// stringLiteralsIn returns the snake_case string literals in the non-test code below dirs.
func stringLiteralsIn(t *testing.T, dirs ...string) map[string]bool {
	literals := map[string]bool{}
	for path, source := range readFilesWithExt(t, ".go") {
		if !withinAny(filepath.ToSlash(path), dirs) || strings.HasSuffix(path, "_test.go") {
			continue
		}
		for _, match := range quotedName.FindAllStringSubmatch(source, -1) {
			literals[match[1]] = true
		}
	}
	return literals
}

// isDeclaredMetric reports whether name is among the literals. Some metrics are declared without
// their prefix.
func isDeclaredMetric(name string, literals map[string]bool) bool {
	for _, prefix := range []string{"controller_runtime_", "wherry_cache_", "workqueue_"} {
		if rest, ok := strings.CutPrefix(name, prefix); ok && literals[rest] {
			return true
		}
	}
	return literals[name]
}

// API servers and kubelets export some of the same metrics as operators. The dashboard must filter
// them out even when the user selects "All" jobs and controllers.
func TestDashboardShowsOnlyOperators(t *testing.T) {
	var dashboard struct {
		Templating struct {
			List []struct{ Name, AllValue string }
		}
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(readText(t, "docs/dashboard.json")), &dashboard); err != nil {
		t.Fatal(err)
	}

	// The queues of Kubernetes have no controller label, so "All" must not match an empty value.
	for _, variable := range dashboard.Templating.List {
		if variable.Name != "controller" {
			continue
		}
		if regexp.MustCompile("^(" + variable.AllValue + ")$").MatchString("") {
			t.Errorf("the controller pattern %q also matches the queues of Kubernetes", variable.AllValue)
		}
	}

	// A query for a shared metric must filter by controller, or join with an operator's metric.
	sharedMetric := regexp.MustCompile(`\b(go|process|rest_client|leader_election|workqueue)_`)
	operatorFilter := regexp.MustCompile(`controller=~"\$controller"| and on \(job, instance\) .*controller_runtime_`)
	checked := 0
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			if !sharedMetric.MatchString(target.Expr) {
				continue
			}
			checked++
			if !operatorFilter.MatchString(target.Expr) {
				t.Errorf("the panel %s also shows other programs: %s", panel.Title, target.Expr)
			}
		}
	}
	checkFoundAtLeast(t, "queries for shared metrics", checked, 5)
}
