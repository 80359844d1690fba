// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The series of a controller are added up, whatever other labels they have.
func TestParse(t *testing.T) {
	const text = `# TYPE controller_runtime_reconcile_total counter
controller_runtime_reconcile_total{controller="idle",result="success"} 1e+06
controller_runtime_reconcile_total{controller="idle",result="own_policy"} 3
controller_runtime_reconcile_errors_total{controller="idle"} 2
controller_runtime_active_workers{controller="idle"} 0
controller_runtime_active_workers{controller="working"} 1
controller_runtime_max_concurrent_reconciles{controller="idle"} 1
controller_runtime_max_concurrent_reconciles{cluster="a",controller="waiting"} 0
workqueue_depth{controller="queued",priority="0"} 4
workqueue_depth{name="of no controller"} 4
workqueue_depth_limit{controller="idle"} 9
`

	got, err := Parse([]byte(text))

	expect.ErrorIs(t, "Parse", err, nil)
	expect.Equal(t, "controllers without workers", got.NotStarted, []string{"waiting"})
	expect.Equal(t, "activity", got.Activity, Activity{
		Reconciles:  1_000_003,
		Successes:   1_000_001,
		SuccessesOf: map[string]int{"idle": 1_000_001},
		Busy:        true,
		BusyOf:      map[string]bool{"working": true, "queued": true},
	})
}

// A value that cannot be read must not count as an idle operator.
func TestMalformedValueIsAnError(t *testing.T) {
	_, err := Parse([]byte(`workqueue_depth{controller="a"} many` + "\n"))

	expect.Contains(t, "error", fmt.Sprint(err), "many")
}

// Each counter of panics is read. A fault that is no panic does not count.
func TestPanics(t *testing.T) {
	for line, want := range map[string]Panics{
		`controller_runtime_reconcile_panics_total{controller="a"} 2`: {Reconcilers: 2},
		`controller_runtime_webhook_panics_total 3`:                   {Webhooks: 3},
		`controller_runtime_conversion_webhook_panics_total 1`:        {Elsewhere: true},
		`controller_runtime_conversion_webhook_panics_total 0`:        {},
		`wherry_contained_faults_total{fault="predicate_panic"} 1`:    {Elsewhere: true},
		`wherry_contained_faults_total{fault="negative_requeue"} 1`:   {},
	} {
		got, err := Parse([]byte(line + "\n"))

		expect.ErrorIs(t, line, err, nil)
		expect.Equal(t, line, got.Panics, want)
	}
}
