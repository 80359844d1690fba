// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const stampField = "configmaps default/web: .data.stamp"

func timeStamp() string { return time.Now().Format(time.RFC3339Nano) }

// applyStamp applies a child that has stamp in stampField, and keep's hash.
func applyStamp(ctx context.Context, c client.Client, app *App, stamp string) error {
	children := keep.Children{FieldOwner: "test", Kinds: []client.ObjectList{&corev1.ConfigMapList{}}}
	child := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: app.Namespace, Name: "web"},
		Data:       map[string]string{"stamp": stamp, "color": app.Spec.Color},
	}
	return children.Apply(ctx, c, app, keep.With(child, keep.Replace))
}

// stamps returns the Setup of a controller that gives its child a new stamp in each reconcile.
func stamps(newStamp func() string, poll time.Duration) func(ctrl.Manager) error {
	return onSpecChange(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
		return poll, applyStamp(ctx, c, app, newStamp())
	})
}

func wantNoHash(t *testing.T, text string) {
	t.Helper()
	if strings.Contains(text, "wherry.dev/applied") {
		t.Errorf("got a report that names keep's hash, want only the field:\n%s", text)
	}
}

// The report of a loop begins with the field that causes it.
func TestLoopNamesItsFieldFirst(t *testing.T) {
	t.Parallel()
	watchesChild := func(mgr ctrl.Manager) error {
		return forApps(mgr, func(ctx context.Context, c client.Client, app *App) error {
			return applyStamp(ctx, c, app, timeStamp())
		})
	}
	tests := map[string]func(ctrl.Manager) error{
		"each write starts a reconcile": watchesChild,
		"a poll never lets a step end":  stamps(rand.Text, pollPeriod),
	}
	for name, setup := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if testing.Short() {
				t.Skip("a loop can take the whole time limit of a step")
			}

			failure := failureOf(t, newAppScenario(setup))

			wantPrefix(t, "failure", failure, "fault: without any fault: "+stampField+" is rewritten again and again")
			wantNoHash(t, failure)
		})
	}
}

// A finding names the field instead of the hash, and its advice is enough to accept the change.
func TestFindingNamesTheFieldBehindAHash(t *testing.T) {
	t.Parallel()
	restart := options{only: "restart: controllers in step 1", say: silent}
	tests := map[string]func(reconciles int) string{
		"time":         func(int) string { return timeStamp() },
		"random value": func(int) string { return rand.Text() },
		"counter":      func(reconciles int) string { return fmt.Sprint(reconciles) },
	}
	for name, stampFor := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			env, reconciles := server(t), 0
			newStamp := func() string {
				reconciles++
				return stampFor(reconciles)
			}
			scenario := newAppScenario(stamps(newStamp, 0))
			scenario.Reset = func() { reconciles = 0 }

			result, err := explore(t.Context(), env, scenario, restart)

			harness.Must(t, err)
			expect.Contains(t, "findings", describeFindings(t, result), `Ignore: []string{"`+stampField+`"},`)
			wantNoHash(t, describeFindings(t, result))

			scenario.Ignore = []string{stampField}
			result, err = explore(t.Context(), env, scenario, restart)

			harness.Must(t, err)
			wantFindings(t, result, 0)
		})
	}
}

// A time in a child is accepted if Ignore names either the time or the hash.
func TestIgnoreAcceptsAChangingTime(t *testing.T) {
	t.Parallel()
	tests := map[string]string{"field": stampField, "hash": ".metadata.annotations.wherry.dev/applied"}
	for name, entry := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario := newAppScenario(stamps(timeStamp, pollPeriod))
			scenario.Ignore = []string{entry}

			result := mustExplore(t, scenario, options{only: "restart: controllers in step 1"})

			wantFindings(t, result, 0)
		})
	}
}
