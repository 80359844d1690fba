// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// The operator decodes its -options flag over the defaults of a new project.
func TestOptionsForCachedSecretsClearDisableFor(t *testing.T) {
	options := client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}
	setOptions := probe.Setter(&options)

	if err := setOptions(withoutDisableFor); err != nil {
		t.Fatal(err)
	}

	if len(options.DisableFor) != 0 {
		t.Errorf("DisableFor is %v, want it empty", options.DisableFor)
	}
}

// Each project has its own column in the README, and is compared with the same runs of
// controller-runtime.
func TestSummaryShowsEachProjectInItsColumn(t *testing.T) {
	setAllFigures := func(o *operator, value float64) {
		oneRun := samples{{probe.Heap: value, probe.CPU: value, probe.Requests: value}}
		o.create, o.restart, o.churn = oneRun, oneRun, oneRun
	}
	p := newProjects()
	setAllFigures(p.theirs, 10)
	setAllFigures(p.migrated, 1)
	setAllFigures(p.fresh, 2)
	setAllFigures(p.freshCached, 3)
	results := append(p.results(),
		result{Name: "migrated project", Unit: probe.Size, Ours: 5, Theirs: 10, Ratio: 0.5},
		result{Name: "new project", Unit: probe.Size, Ours: 4, Theirs: 10, Ratio: 0.4},
	)

	shown, err := highlighted(results)
	if err != nil {
		t.Fatal(err)
	}

	const wantRows = `
| binary | **0.50** (5/10 MB) | **0.40** (4/10 MB) | **0.40** (4/10 MB) |
| heap | **0.10** (1/10 MB) | **0.20** (2/10 MB) | **0.30** (3/10 MB) |
| CPU time of a restart | **0.10** (1/10 s) | **0.20** (2/10 s) | **0.30** (3/10 s) |
| requests of a restart | 1/10 | 2/10 | 3/10 |
`
	if got := summary(shown); !strings.HasSuffix(got, wantRows) {
		t.Errorf("the table is\n%s\nwant the rows%s", got, wantRows)
	}
}
