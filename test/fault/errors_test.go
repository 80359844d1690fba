// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const diskIsFull = "the disk is full"

// failingScenario creates an object whose reconciles all return err.
func failingScenario(err error, more ...Step) Scenario {
	s := scenarioOf(requeuing(func(context.Context, client.Client, *App) (time.Duration, error) { return 0, err }), more...)
	s.Skip = []string{"*"} // the runs without a fault show it
	return s
}

func TestReportNamesAnErrorThatALaterStepEnds(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]error{
		"retried":  errors.New(diskIsFull),
		"terminal": reconcile.TerminalError(errors.New(diskIsFull)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, err := explore(t.Context(), server(t), failingScenario(failure, remove("one")), options{say: silent})
			harness.Must(t, err)

			want := "\nhint: without any fault, step 1 ended with a reconcile error: " + failure.Error()
			if len(r.findings) > 0 || !strings.HasSuffix(r.summary(), want) {
				t.Errorf("got %q, want no problem and %q", r.summary(), want)
			}
		})
	}
}

func TestFailedStepNamesTheErrorBeforeIt(t *testing.T) {
	t.Parallel()
	isReady := func(context.Context, client.Client) error { return errors.New("not ready") }

	_, err := explore(t.Context(), server(t), failingScenario(errors.New(diskIsFull), isReady), options{say: silent})

	const want = "step 2 fails: not ready\nstep 1 ended with a reconcile error: " + diskIsFull
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// go test ./... shows nothing of a test that passes.
func TestMakeTestShowsTheError(t *testing.T) {
	file := filepath.Join(t.TempDir(), "warnings.txt")
	t.Setenv("WHERRY_WARNINGS", file)

	Explore(t, server(t), failingScenario(errors.New(diskIsFull), remove("one")))

	got, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(got), t.Name()) || strings.Count(string(got), diskIsFull) != 1 {
		t.Errorf("the warnings are %q (%v), want the test's name, and %q once", got, err, diskIsFull)
	}
}
