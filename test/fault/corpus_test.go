// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"flag"
	"os"
	"slices"
	"testing"
	"time"

	ctrl "github.com/wherry-dev/wherry"
)

// specimen is a kind of bug that operators had in the field: a controller with it,
// and the same one without.
type specimen struct {
	name         string
	steps        []Step
	elects       bool // a leader
	wrong, right func(ctrl.Manager) error
}

var plansForRight = flag.Int("plans", 2, "how many plans TestCorpus tries on each controller without a bug; 0 means all")

// settle is enough for the controllers of these tests, which wait for nothing.
const settle = 200 * time.Millisecond

func silent(string) {}

var corpus = slices.Concat(crashes, answers, events)

// TestCorpus wants each bug to be found, and nothing in the controllers without it.
func TestCorpus(t *testing.T) {
	t.Parallel()
	if len(corpus) != 16 {
		t.Errorf("the corpus has %d bugs, want 16", len(corpus))
	}
	for i, s := range corpus {
		if testing.Short() && i > 0 {
			break
		}
		t.Run(s.name+"/wrong", func(t *testing.T) {
			t.Parallel()
			r := s.explore(t, s.wrong, 1)
			if len(r.findings) == 0 {
				t.Errorf("the bug was not found: %s", r.summary())
			}
			for _, f := range r.findings {
				t.Logf("found after %d plans: %s", r.plans, f.describe(t.Name()))
			}
		})
		t.Run(s.name+"/right", func(t *testing.T) {
			t.Parallel()
			r := s.explore(t, s.right, 0)
			for _, f := range r.findings {
				t.Errorf("blamed without reason: %s", f.describe(t.Name()))
			}
			t.Log(r.summary())
		})
	}
}

func (s specimen) explore(t *testing.T, setup func(ctrl.Manager) error, enough int) *report {
	t.Helper()
	managers := ctrl.Options{Scheme: scheme, LeaderElection: s.elects, LeaderElectionID: "corpus", LeaderElectionNamespace: "default"}
	scenario := Scenario{Options: managers, Setup: setup, Steps: s.steps, Settle: settle, Seed: uint64(len(s.name))} // controllers that are alike get other plans
	if enough == 0 {
		scenario.Plans = *plansForRight
	}
	r, err := explore(t.Context(), server(t), scenario, options{only: os.Getenv(planVariable), enough: enough, say: silent})
	if err != nil {
		t.Fatal(err)
	}
	return r
}
