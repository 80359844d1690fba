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
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// envFromMap builds the env of a pod template from a map of three.
func envFromMap(sorts bool) func(ctrl.Manager) error {
	return requeuing(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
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

func TestListFromAMap(t *testing.T) {
	t.Parallel()
	const field = "podtemplates default/web: .template.spec.containers[web].env"
	for name, c := range map[string]struct {
		sorts, isFound bool
		ignore         []string
	}{"unsorted": {isFound: true}, "sorted": {sorts: true}, "ignored": {ignore: []string{field}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := scenarioOf(envFromMap(c.sorts))
			s.Plans, s.Ignore = 1, c.ignore
			r, err := explore(t.Context(), server(t), s, options{say: silent})
			harness.Must(t, err)
			if len(r.findings) > 0 != c.isFound {
				t.Fatal(r.summary())
			}
			for _, f := range r.findings {
				wantInOrder(t, f.describe(t.Name()), orderPlan.String(), "sort it", field+" has changed its order")
			}
		})
	}
}
