// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A controller that reads a kind without watching it misses changes to that kind. This may be
// intended, so the report has a hint about it and no finding.
func TestHintAboutUnwatchedKind(t *testing.T) {
	t.Parallel()
	readsSecret := func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		err := c.Get(ctx, client.ObjectKeyFromObject(app), &corev1.Secret{})
		if client.IgnoreNotFound(err) != nil {
			return 0, err
		}
		return 0, setPhase(ctx, c, app, "Ready")
	}
	scenario := newAppScenario(onSpecChange(readsSecret))

	// The hint does not depend on the fault, so one is enough.
	result := mustExplore(t, scenario, options{only: serverError + firstStatusUpdate})

	const want = `controller "app" reads Secret, but does not watch it`
	wantFindings(t, result, 0)
	expect.Equal(t, "hints", result.hints, []string{want})
	if !strings.HasSuffix(result.summary(), "\nhint: "+want) {
		t.Errorf("the summary is %q, want it to end with the hint", result.summary())
	}
}
