// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"crypto/rand"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const day = 24 * time.Hour

// fixture runs one reconciler in one situation, in a namespace of its own. Its methods named check
// return an error, so that they can be polled. Those named await end the test after a timeout.
type fixture struct {
	*testing.T
	row       row // describes the reconciler
	env       *envtest.Environment
	live      client.WithWatch // has no cache
	namespace string
	created   []*object // by the test, not by the reconciler

	binary       string        // the operator's program; empty if it runs in this process
	writeDelay   time.Duration // of each write of an operator in this process
	stopOperator func()

	log      syncBuffer
	statuses syncBuffer      // each status that the test has read
	secrets  map[string]bool // the values that must not leak

	// What the reconcilers use outside the cluster.
	clock     *clocktesting.FakeClock
	provider  provider.Fake
	published sync.Map // the output of the node agent and of the gateway
	queues    sync.Map // by name
}

func newFixture(t *testing.T, r row, env *envtest.Environment, binary string) *fixture {
	live, err := client.NewWithWatch(env.Config, client.Options{Scheme: scheme})
	harness.Must(t, err)
	f := &fixture{
		T: t, row: r, env: env, live: live, binary: binary, stopOperator: func() {},
		namespace: r.name + "-" + strings.ToLower(rand.Text()[:8]),
		secrets:   map[string]bool{secretMarker: true},
		clock:     clocktesting.NewFakeClock(time.Now().Add(2 * day)), // a daily run is due
	}
	f.must(live.Create(t.Context(), f.namespaceObject()))
	t.Cleanup(func() {
		if log := f.log.String(); t.Failed() {
			t.Logf("the end of the operator's log:\n%s", log[max(0, len(log)-2000):])
		}
	})
	return f
}

// deploy starts the operator with the valid object "one", and waits until that works.
func (f *fixture) deploy() {
	f.Helper()
	f.createPrerequisites()
	f.createValid("one")
	f.startOperator()
	f.awaitWorking("one")
}

// createPrerequisites creates what the reconciled objects refer to, such as a Secret.
func (f *fixture) createPrerequisites() {
	f.Helper()
	f.create(f.row.prerequisites...)
}

// validObject returns an object that the reconciler must handle. For a reconciler of Namespaces,
// that is the fixture's own Namespace.
func (f *fixture) validObject(name string) *object {
	if f.row.object == "" {
		return f.namespaceObject()
	}
	obj := f.parse(strings.ReplaceAll(f.row.object, "$name", name))
	obj.SetName(name)
	return obj
}

// createValid creates a validObject for each name, unless that is the Namespace, which exists.
func (f *fixture) createValid(names ...string) {
	f.Helper()
	if f.row.object == "" {
		return
	}
	for _, name := range names {
		f.createObject(f.validObject(name))
	}
}

func (f *fixture) awaitWorking(names ...string) {
	f.Helper()
	for _, name := range names {
		f.eventually(name+" works", func() error { return f.checkWorking(name) })
	}
}

// checkWorking returns nil if an object is ready, has all its children, and passes the row's check.
func (f *fixture) checkWorking(name string) error {
	if !f.row.noReadyCondition {
		if err := f.checkReady(f.validObject(name), "status", "True"); err != nil {
			return err
		}
	}
	for _, rule := range f.row.children {
		if len(f.matching(rule, name)) == 0 {
			return fmt.Errorf("there is no %s %s", rule.kind, rule.prefix)
		}
	}
	if f.row.checkWorks == nil {
		return nil
	}
	return f.row.checkWorks(f, name)
}

// awaitCleanUp waits until the reconciler has removed what a deleted object had besides children.
func (f *fixture) awaitCleanUp(name string) {
	f.Helper()
	if f.row.checkCleanedUp != nil {
		f.eventually("nothing of "+name+" is left", func() error { return f.row.checkCleanedUp(f, name) })
	}
}

// matches reports whether obj is such a child of the named owner.
func (rule child) matches(owner string, obj *object) bool {
	return obj.GetKind() == rule.kind && strings.HasPrefix(obj.GetName(),
		strings.ReplaceAll(rule.prefix, "$name", owner))
}

// matching returns the owner's children that fit one description.
func (f *fixture) matching(rule child, owner string) []*object {
	return slices.DeleteFunc(f.list(rule.kind), func(obj *object) bool { return !rule.matches(owner, obj) })
}

func (f *fixture) childrenOf(owner string) (all []*object) {
	for _, rule := range f.row.children {
		all = append(all, f.matching(rule, owner)...)
	}
	return all
}

// ruleFor returns the row's description of a child, or the zero value if obj is no child.
func (f *fixture) ruleFor(owner string, obj *object) child {
	for _, rule := range f.row.children {
		if rule.matches(owner, obj) {
			return rule
		}
	}
	return child{}
}

func (f *fixture) must(errs ...error) {
	f.Helper()
	harness.Must(f.T, errs...)
}

// eventually waits until check returns nil.
func (f *fixture) eventually(what string, check func() error) {
	f.Helper()
	f.within(harness.Timeout, what, check)
}

// within is eventually with a time limit. It pauses longer than the harness does, because several
// rows poll the same server.
func (f *fixture) within(limit time.Duration, what string, check func() error) {
	f.Helper()
	harness.EventuallyWithin(f.T, limit, what, func() error {
		err := check()
		if err != nil {
			time.Sleep(80 * time.Millisecond)
		}
		return err
	})
}

// checkEqual returns an error that shows both values if they differ.
func checkEqual[T any](what string, got, want T) error {
	if !reflect.DeepEqual(got, want) {
		return fmt.Errorf("%s: got %#v, want %#v", what, got, want)
	}
	return nil
}
