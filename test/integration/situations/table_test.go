// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// row describes a reconciler: how to run it, its input, and the expected result. Manifests and
// names can contain the variables of fixture.expand, such as $namespace.
type row struct {
	name    string
	sources []string // the files with the reconciler

	// A reconciler runs in this process with setUp, or as a program if it cannot be imported.
	setUp   func(*fixture, ctrl.Manager) error
	options func(*fixture, *ctrl.Options) // what its guide says to change in a new project
	build   func(*testing.T) (binary string)
	args    []string // of the program

	ownCluster         bool     // it would disturb other rows on the shared cluster
	withoutControllers []string // the controllers of Kubernetes that its own cluster does not run

	prerequisites  []string // manifests that all objects of a test share
	object         string   // the manifest of a valid object; empty if the namespace is the object
	objectFromPage string   // instead of object: a page whose first YAML block is the manifest
	children       []child
	// malformed has manifests that the API server accepts, but that cannot work. An object whose
	// name begins with "bad" must report that with Ready=False.
	malformed []string

	noReadyCondition bool                                // the kind has no condition Ready
	checkWorks       func(f *fixture, name string) error // what to expect besides Ready and the children
	checkCleanedUp   func(f *fixture, name string) error // what to expect after a deletion

	insteadOfUsual testsBySituation // replaces the usual test of a situation
	afterUsual     testsBySituation // runs after the usual test, in its namespace
}

type testsBySituation map[situation]func(*fixture)

// child describes objects that a reconciler creates for each valid object.
type child struct {
	kind   string
	prefix string // of the name

	isRetained   bool // it outlives its owner
	keepsEdits   bool // the reconciler does not undo an edit
	staysUnowned bool // the reconciler does not take it back after a restore
}

func rows() []row { return slices.Concat(exampleRows, patternRows, guideRows) }

// rowsAtOnce exceeds the limit of t.Parallel on a small machine, because a row mostly waits.
const rowsAtOnce = 8

// Every reconciler that users may copy must cope with each situation in situations_test.go. The
// subtests are named RECONCILER/SITUATION.
func TestSituations(t *testing.T) {
	if testing.Short() {
		t.Skip("the table takes over a minute: make test-long runs it")
	}

	var running sync.WaitGroup
	slots := make(chan struct{}, rowsAtOnce)
	for _, r := range rows() {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(r.name, r.run)
		})
	}
	running.Wait()
}

// run tries one situation after the other, because some programs watch all namespaces.
func (r row) run(t *testing.T) {
	env, binary := sharedEnv, ""
	if r.ownCluster {
		env = &envtest.Environment{Cluster: true, WithoutControllers: r.withoutControllers}
		harness.Start(t, env)
	}
	if r.build != nil {
		binary = r.build(t)
	}
	if r.objectFromPage != "" {
		r.object = codeBlock(t, r.objectFromPage, "yaml")
	}

	for _, column := range columns {
		t.Run(string(column.situation), func(t *testing.T) {
			f := newFixture(t, r, env, binary)
			if test := r.insteadOfUsual[column.situation]; test != nil {
				test(f)
			} else {
				column.test(f)
			}
			if test := r.afterUsual[column.situation]; test != nil {
				test(f)
			}
			f.expectNoLeakOrPanic()
		})
	}
}

// coveredIn returns a test that skips a situation which a test in another file runs. It fails if
// that file no longer has the test's name.
func coveredIn(file, name string) func(*fixture) {
	return func(f *fixture) {
		if !strings.Contains(readFile(f.T, file), name) {
			f.Fatalf("%s no longer has %q", file, name)
		}
		f.Skipf("see %s: %s", file, name)
	}
}

// cannotOccur returns a test that skips a situation which the reconciler cannot get into.
func cannotOccur(reason string) func(*fixture) {
	return func(f *fixture) { f.Skip(reason) }
}
