// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package repository_test

import (
	"encoding/json"
	"os"
	"regexp"
	"testing"
)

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
