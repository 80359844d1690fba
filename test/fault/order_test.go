// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
)

// envFromMap returns the Setup of a controller that builds a container's env from a Go map.
func envFromMap(sorts bool) func(ctrl.Manager) error {
	return onSpecChange(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		names := slices.Collect(maps.Keys(map[string]bool{"A": true, "B": true, "C": true}))
		if sorts {
			slices.Sort(names)
		}
		container := corev1.Container{Name: "web", Image: "web"}
		for _, name := range names {
			container.Env = append(container.Env, corev1.EnvVar{Name: name, Value: app.Spec.Color})
		}

		web := &corev1.PodTemplate{ObjectMeta: newChild(app, "web").ObjectMeta}
		_, err := controllerutil.CreateOrUpdate(ctx, c, web, func() error {
			web.Template.Spec.Containers = []corev1.Container{container}
			return nil
		})
		return 0, err
	})
}

// A list that is built from a map changes its order between reconciles, which would restart pods.
// Explore finds that by reconciling each object many times (orderPlan).
func TestListFromAMap(t *testing.T) {
	t.Parallel()
	const field = "podtemplates default/web: .template.spec.containers[web].env"
	tests := map[string]struct {
		sorts       bool
		ignore      []string
		wantFinding bool
	}{
		"unsorted": {wantFinding: true},
		"sorted":   {sorts: true},
		"ignored":  {ignore: []string{field}},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario := newAppScenario(envFromMap(tc.sorts))
			scenario.Ignore = tc.ignore
			scenario.Plans = 1 // orderPlan is tried in addition.

			result := mustExplore(t, scenario, options{})

			if hasFinding := len(result.findings) > 0; hasFinding != tc.wantFinding {
				t.Fatalf("has a finding: %t, want %t: %s", hasFinding, tc.wantFinding, result.summary())
			}
			for _, found := range result.findings {
				wantInOrder(t, found.describe(t.Name()),
					orderPlan.String(), "sort it", field+" has changed its order")
			}
		})
	}
}
