// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const diskIsFull = "the disk is full"

// failingScenario creates the App "one", whose reconciles all return err, and then takes
// secondStep.
func failingScenario(err error, secondStep Step) Scenario {
	alwaysFail := func(context.Context, client.Client, *App) (time.Duration, error) { return 0, err }
	scenario := newAppScenario(onSpecChange(alwaysFail), secondStep)
	scenario.Skip = []string{"*"} // Inject no faults.
	return scenario
}

// A controller may return errors while it waits for a later step, so that is only worth a hint.
func TestReportNamesAnErrorThatALaterStepEnds(t *testing.T) {
	t.Parallel()
	for name, reconcileErr := range map[string]error{
		"retried":  errors.New(diskIsFull),
		"terminal": reconcile.TerminalError(errors.New(diskIsFull)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario := failingScenario(reconcileErr, remove("one"))

			result := mustExplore(t, scenario, options{})

			wantFindings(t, result, 0)
			want := "\nhint: without any fault, step 1 ended with a reconcile error: " + reconcileErr.Error()
			if !strings.HasSuffix(result.summary(), want) {
				t.Errorf("the summary is %q, want it to end with %q", result.summary(), want)
			}
		})
	}
}

// If a step fails, the reconcile error before it is the likely cause.
func TestFailedStepNamesTheErrorBeforeIt(t *testing.T) {
	t.Parallel()
	failingStep := func(context.Context, client.Client) error { return errors.New("not ready") }
	scenario := failingScenario(errors.New(diskIsFull), failingStep)

	_, err := explore(t.Context(), server(t), scenario, options{say: silent})

	const want = "step 2 fails: not ready\nstep 1 ended with a reconcile error: " + diskIsFull
	expect.Contains(t, "error", fmt.Sprint(err), want)
}

// go test hides the output of a passing test, so the hint also goes to a file that make test
// prints.
func TestMakeTestShowsTheError(t *testing.T) {
	file := filepath.Join(t.TempDir(), "warnings.txt")
	t.Setenv("WHERRY_WARNINGS", file)

	Explore(t, server(t), failingScenario(errors.New(diskIsFull), remove("one")))

	warnings, err := os.ReadFile(file)
	harness.Must(t, err)
	expect.Contains(t, "warnings", string(warnings), t.Name())
	expect.Equal(t, "mentions of the error", strings.Count(string(warnings), diskIsFull), 1)
}
