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

// The phases of the projects provide every line of the README. Each project has its own place there,
// and is compared with the same runs of controller-runtime.
func TestSummaryShowsEachProjectInItsColumn(t *testing.T) {
	setAllFigures := func(o *operator, value float64) {
		oneRun := func(v float64) samples {
			return samples{{probe.Heap: v, probe.Peak: 2 * v, probe.CPU: v, probe.Requests: v}}
		}
		o.restart, o.noOps, o.churn = oneRun(value), oneRun(3*value), oneRun(4*value)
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

	const wantRows = `
| live heap | 10 MB | 1 MB (0.10×) | 2 MB (0.20×) |
| peak memory | 20 MB | 2 MB (0.10×) | 4 MB (0.20×) |
| binary | 10 MB | 5 MB (0.50×) | 4 MB (0.40×) |
| CPU time for ongoing changes | 40 s | 4 s (0.10×) | 8 s (0.20×) |
| requests for ongoing changes | 40 | 4 | 8 |
| CPU time for events that need no write | 30 s | 3 s (0.10×) | 6 s (0.20×) |
| CPU time of a restart | 10 s | 1 s (0.10×) | 2 s (0.20×) |
| requests of a restart | 10 | 1 | 2 |

After a restart, the new project fetches each Secret that it uses. ` +
		"If it caches all Secrets instead, its restart takes 3 requests and 3 s (0.30×) of CPU time.\n"
	if got := summary(results); !strings.HasSuffix(got, wantRows) {
		t.Errorf("the table is\n%s\nwant the rows%s", got, wantRows)
	}
}
