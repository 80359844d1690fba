// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	usedMetric = regexp.MustCompile(`\b(?:controller_runtime|wherry|workqueue|rest_client|leader_election)_[a-z_]+`)
	quotedName = regexp.MustCompile(`"([a-z_]+)"`)
)

// TestDashboardMetrics checks that the metrics named in the dashboard and in the
// page about debugging exist.
func TestDashboardMetrics(t *testing.T) {
	dashboard, err := os.ReadFile("docs/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	if !json.Valid(dashboard) {
		t.Error("docs/dashboard.json is not valid JSON")
	}
	page, err := os.ReadFile("docs/debugging.md")
	if err != nil {
		t.Fatal(err)
	}
	inSource := map[string]bool{} // names in quotes; some metrics are declared without their prefix
	for _, folder := range []string{"cache", "controller", "manager", "webhook"} {
		err := filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, m := range quotedName.FindAllSubmatch(source, -1) {
				inSource[string(m[1])] = true
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	used := usedMetric.FindAllString(string(dashboard)+string(page), -1)
	for _, name := range used {
		name = strings.TrimSuffix(name, "_bucket")
		declared := inSource[name]
		for _, prefix := range []string{"controller_runtime_", "wherry_cache_", "workqueue_"} {
			declared = declared || strings.HasPrefix(name, prefix) && inSource[strings.TrimPrefix(name, prefix)]
		}
		if !declared {
			t.Errorf("the metric %s does not exist", name)
		}
	}
	if len(used) < 20 {
		t.Errorf("found only %d metrics", len(used))
	}
}
