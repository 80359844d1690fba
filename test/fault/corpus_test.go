// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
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

var (
	env    *envtest.Environment
	scheme *runtime.Scheme
)

func TestMain(m *testing.M) { os.Exit(runTests(m)) }

func runTests(m *testing.M) int {
	ctrl.SetLogger(logr.Discard())
	env = &envtest.Environment{ControlPlaneStartTimeout: 2 * time.Minute, CRDs: []*apiextensionsv1.CustomResourceDefinition{appCRD()}}
	config, err := env.Start()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() {
		if err := env.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}()
	if scheme, err = newScheme(); err == nil {
		err = prepare(config)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// prepare creates the namespace that stands for what is outside the cluster.
func prepare(config *rest.Config) error {
	c, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return err
	}
	return c.Create(context.Background(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "cloud"}})
}

// TestCorpus wants each bug to be found, and nothing in the controllers without it.
func TestCorpus(t *testing.T) {
	if len(corpus) != 16 {
		t.Errorf("the corpus has %d bugs, want 16", len(corpus))
	}
	for i, s := range corpus {
		if testing.Short() && i > 0 {
			break
		}
		t.Run(s.name+"/wrong", func(t *testing.T) {
			r := s.explore(t, s.wrong, 1)
			// Events are held back for a limited time, in which a controller on a busy machine may not get to run.
			for tries := 1; len(r.findings) == 0 && tries < 3; tries++ {
				t.Logf("not found in try %d: %s", tries, r.summary())
				r = s.explore(t, s.wrong, 1)
			}
			if len(r.findings) == 0 {
				t.Errorf("the bug was not found: %s", r.summary())
			}
			for _, f := range r.findings {
				t.Logf("found after %d plans: %s", r.plans, f.describe(t.Name()))
			}
		})
		t.Run(s.name+"/right", func(t *testing.T) {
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
	r, err := explore(t.Context(), env, scenario, options{only: os.Getenv(planVariable), enough: enough, say: silent})
	if err != nil {
		t.Fatal(err)
	}
	return r
}
