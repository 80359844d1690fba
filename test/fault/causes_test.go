// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// failureRecorder collects failures instead of failing.
type failureRecorder struct {
	*testing.T
	text strings.Builder
}

func (f *failureRecorder) Errorf(format string, args ...any) {
	fmt.Fprintf(&f.text, format+"\n", args...)
}

func (f *failureRecorder) Fatalf(format string, args ...any) {
	f.Errorf(format, args...)
	runtime.Goexit()
}

// failureOf returns the text with which Explore fails a test, or "".
func failureOf(t *testing.T, scenario Scenario) string {
	recorder, env := &failureRecorder{T: t}, server(t)
	var running sync.WaitGroup
	running.Go(func() { Explore(recorder, env, scenario) })
	running.Wait()
	return recorder.text.String()
}

// reversesEnv returns the Setup of a controller that reverses a container's env in its first
// reconciles, as a Go map would at random. It polls in the first few of them.
func reversesEnv(reversals, polls int) func(ctrl.Manager) error {
	return func(mgr ctrl.Manager) error {
		reconciles, env := 0, []corev1.EnvVar{{Name: "A"}, {Name: "B"}}
		return onSpecChange(func(ctx context.Context, c client.Client, app *App) (time.Duration, error) {
			if reconciles++; reconciles <= reversals {
				slices.Reverse(env)
			}

			web := &corev1.PodTemplate{ObjectMeta: newChild(app, "web").ObjectMeta}
			_, err := controllerutil.CreateOrUpdate(ctx, c, web, func() error {
				web.Template.Spec.Containers = []corev1.Container{{Name: "web", Image: "web", Env: slices.Clone(env)}}
				return nil
			})
			if reconciles <= polls {
				return time.Millisecond, err
			}
			return 0, err
		})(mgr)
	}
}

// If a list changes its order without any fault, a failure begins with that, and blames no fault.
func TestHintAboutAMapComesFirst(t *testing.T) {
	t.Parallel()
	const always = 1 << 30
	const hint = "fault: hint: podtemplates default/web: .template.spec.containers[web].env has changed its order; " +
		"if you build it from a Go map, sort it"
	tests := map[string]struct {
		setup        func(ctrl.Manager) error
		stepFails    bool
		wantLine     string
		wantFindings int
	}{
		"a run without a fault fails": {setup: reversesEnv(always, 1), stepFails: true, wantLine: hint},
		"a plan fails":                {setup: reversesEnv(always, 1), wantLine: hint, wantFindings: 1},
		"reordered once on purpose":   {setup: reversesEnv(2, 1)},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario := newAppScenario(tc.setup)
			scenario.Plans = 1
			if tc.stepFails {
				fail := func(context.Context, client.Client) error { return errors.New("not ready") }
				scenario.Steps = append(scenario.Steps, fail)
			}

			failure := failureOf(t, scenario)

			firstLine, _, _ := strings.Cut(failure, "\n")
			expect.Equal(t, "first line", firstLine, tc.wantLine)
			expect.Equal(t, "findings", strings.Count(failure, "Run only this"), tc.wantFindings)
		})
	}
}

// The hint also precedes the messages about progress, which go test prints above the failure.
func TestHintAboutAMapPrecedesTheProgress(t *testing.T) {
	t.Parallel()
	said := ""
	opts := options{only: orderPlan.String(), say: func(line string) { said += line + "\n" }}

	_, err := explore(t.Context(), server(t), newAppScenario(reversesEnv(2, 1)), opts)

	expect.ErrorIs(t, "explore", err, nil)
	wantPrefix(t, "messages", said, "running the steps without a fault\nhint: podtemplates default/web")
}

// A scenario that skips the plan about order gets no hint about it either.
func TestSkipTurnsOffTheHintAboutAMap(t *testing.T) {
	t.Parallel()
	scenario := newAppScenario(reversesEnv(2, 1))
	scenario.Plans = 1
	scenario.Skip = []string{orderPlan.String()}

	result := mustExplore(t, scenario, options{})

	expect.Equal(t, "hint", result.orderHint, "")
}

// The events are read before Explore restores the server.
func TestFailureShowsWarningEvents(t *testing.T) {
	t.Parallel()
	event := &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: "default", Name: "mount"},
		InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "default", Name: "web"},
		Type:           corev1.EventTypeWarning,
		Reason:         "FailedMount",
		Message:        "no such Secret",
	}
	notReady := func(context.Context, client.Client) error { return errors.New("not ready") }

	failure := failureOf(t, newAppScenario(childThenReady, Create(event), notReady))

	wantInOrder(t, failure, "step 3 fails: not ready", "Pod default/web: FailedMount: no such Secret")
}

// A failure does not show that a pod has waited for a node or a volume, once that wait is over.
func TestFailureLeavesOutEndedWaits(t *testing.T) {
	t.Parallel()
	ready := corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	pods := map[string]struct {
		node, reason string
		status       corev1.PodStatus
		wantShown    bool
	}{
		"ready":        {node: "a", reason: "FailedScheduling", status: ready},
		"scheduled":    {node: "a", reason: "FailedScheduling"},
		"mounted":      {node: "a", reason: "FailedMount", status: ready},
		"completed":    {node: "a", reason: "FailedMount", status: corev1.PodStatus{Phase: corev1.PodSucceeded}},
		"unscheduled":  {reason: "FailedScheduling", wantShown: true},
		"unmounted":    {node: "a", reason: "FailedMount", wantShown: true},
		"other-reason": {node: "a", reason: "BackOff", status: ready, wantShown: true},
	}
	createPodsAndFail := func(ctx context.Context, c client.Client) error {
		for name, tc := range pods {
			meta := metav1.ObjectMeta{Namespace: "default", Name: name}
			pod := &corev1.Pod{
				ObjectMeta: meta,
				Spec:       corev1.PodSpec{NodeName: tc.node, Containers: []corev1.Container{{Name: "web", Image: "web"}}},
			}
			event := &corev1.Event{
				ObjectMeta:     meta,
				InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "default", Name: name},
				Type:           corev1.EventTypeWarning,
				Reason:         tc.reason,
				Message:        "about " + name,
			}

			createErr := c.Create(ctx, pod)
			pod.Status = *tc.status.DeepCopy()
			if err := errors.Join(createErr, c.Status().Update(ctx, pod), c.Create(ctx, event)); err != nil {
				return err
			}
		}

		return errors.Join(errors.New("not ready"), c.Create(ctx, &corev1.Event{
			ObjectMeta:     metav1.ObjectMeta{Namespace: "default", Name: "deleted"},
			InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "default", Name: "deleted"},
			Type:           corev1.EventTypeWarning,
			Message:        "pod has unbound immediate PersistentVolumeClaims",
		}))
	}

	failure := failureOf(t, newAppScenario(childThenReady, createPodsAndFail))

	expect.Contains(t, "failure", failure, "fails: not ready")
	expect.Equal(t, "deleted: is shown", strings.Contains(failure, "unbound immediate"), false)
	for name, tc := range pods {
		expect.Equal(t, name+": is shown", strings.Contains(failure, "about "+name), tc.wantShown)
	}
}

// With WHERRY_FAULT, a breakpoint is first hit in a run without a fault, so that gets an hour too.
func TestEveryRunHasTimeForADebugger(t *testing.T) {
	t.Parallel()
	checkLimit := func(ctx context.Context, _ client.Client) error {
		end, _ := ctx.Deadline()
		if got, want := time.Until(end), deadline.Limit(time.Hour); got < want/2 {
			return fmt.Errorf("the step has %v, want %v", got, want)
		}
		return nil
	}

	result := mustExplore(t, newAppScenario(childThenReady, checkLimit), options{only: serverError + firstStatusUpdate})

	wantFindings(t, result, 0)
}
