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

// TestDashboardMetrics checks that the metrics named in the dashboard, in the alerts
// and in the page about debugging exist.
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
	alerts, err := os.ReadFile("docs/alerts.yaml")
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
	used := usedMetric.FindAllString(string(dashboard)+string(page)+string(alerts), -1)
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

// TestDashboardShowsOnlyOperators checks the queries for metrics that API servers and kubelets have too. The job "All" matches those.
func TestDashboardShowsOnlyOperators(t *testing.T) {
	text, err := os.ReadFile("docs/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Templating struct {
			List []struct{ Name, AllValue string }
		}
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	err = json.Unmarshal(text, &dashboard)
	if err != nil {
		t.Fatal(err)
	}
	for _, variable := range dashboard.Templating.List {
		if variable.Name == "controller" && regexp.MustCompile("^("+variable.AllValue+")$").MatchString("") {
			t.Errorf("the controller %q also matches the queues of Kubernetes, which lack that label", variable.AllValue)
		}
	}
	shared := regexp.MustCompile(`\b(go|process|rest_client|leader_election|workqueue)_`)
	narrowed := regexp.MustCompile(`controller=~"\$controller"| and on \(job, instance\) .*controller_runtime_`)
	checked := 0
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			if !shared.MatchString(target.Expr) {
				continue
			}
			checked++
			if !narrowed.MatchString(target.Expr) {
				t.Errorf("the panel %s also shows other programs: %s", panel.Title, target.Expr)
			}
		}
	}
	if checked < 5 {
		t.Errorf("found only %d queries", checked)
	}
}
