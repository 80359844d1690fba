// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
)

func TestHintAboutUnwatchedKind(t *testing.T) {
	t.Parallel()
	s := scenarioOf(requeuing(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		if err := c.Get(ctx, client.ObjectKeyFromObject(app), &corev1.Secret{}); client.IgnoreNotFound(err) != nil {
			return 0, err
		}
		return 0, setPhase(ctx, c, app, "Ready")
	}))
	r, err := explore(t.Context(), server(t), s, options{only: serverError + firstStatus, say: silent})
	if err != nil {
		t.Fatal(err)
	}
	const want = `controller "app" reads Secret, but does not watch it`
	if len(r.findings) > 0 || !slices.Equal(r.hints, []string{want}) || !strings.HasSuffix(r.summary(), "\nhint: "+want) {
		t.Error(r.summary())
	}
}
