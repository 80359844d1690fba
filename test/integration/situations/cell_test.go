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

// cell is one reconciler in one situation, with a namespace of its own.
type cell struct {
	*testing.T
	row       row
	env       *envtest.Environment
	live      client.WithWatch
	namespace string
	created   []*object

	binary     string
	writeDelay time.Duration // has no effect on a program
	stop       func()        // stops the operator

	log      transcript
	statuses transcript      // each status that the test has read
	secrets  map[string]bool // the values that must not leak

	// What the reconcilers use outside the cluster.
	clock     *clocktesting.FakeClock
	provider  provider.Fake
	published sync.Map
}

func newCell(t *testing.T, r row, env *envtest.Environment, binary string) *cell {
	live, err := client.NewWithWatch(env.Config, client.Options{Scheme: scheme})
	harness.Must(t, err)
	c := &cell{
		T: t, row: r, env: env, live: live, binary: binary, stop: func() {},
		namespace: r.name + "-" + strings.ToLower(rand.Text()[:8]),
		secrets:   map[string]bool{marker: true},
		clock:     clocktesting.NewFakeClock(time.Now().Add(2 * day)), // a daily run is due
	}
	c.must(live.Create(t.Context(), c.namespaceObject()))
	t.Cleanup(func() {
		if log := c.log.String(); t.Failed() {
			t.Logf("the end of the operator's log:\n%s", log[max(0, len(log)-2000):])
		}
	})
	return c
}

// deploy starts the operator with the good object "one", and waits until that works.
func (c *cell) deploy() {
	c.Helper()
	c.createNeeds()
	c.add("one")
	c.start()
	c.awaitWorking("one")
}

func (c *cell) createNeeds() {
	c.Helper()
	c.create(c.row.needs...)
}

// good returns the manifest of a good object.
func (c *cell) good(name string) *object {
	if c.row.object == "" {
		return c.namespaceObject()
	}
	obj := c.parse(strings.ReplaceAll(c.row.object, "$name", name))
	obj.SetName(name)
	return obj
}

// add creates good objects.
func (c *cell) add(names ...string) {
	c.Helper()
	if c.row.object == "" {
		return
	}
	for _, name := range names {
		c.createObject(c.good(name))
	}
}

func (c *cell) awaitWorking(names ...string) {
	c.Helper()
	for _, name := range names {
		c.eventually(name+" works", func() error { return c.checkWorking(name) })
	}
}

func (c *cell) checkWorking(name string) error {
	if !c.row.hasNoReady {
		if err := c.ready(c.good(name), "status", "True"); err != nil {
			return err
		}
	}
	for _, rule := range c.row.children {
		if len(c.matching(rule, name)) == 0 {
			return fmt.Errorf("there is no %s %s", rule.kind, rule.prefix)
		}
	}
	if c.row.works == nil {
		return nil
	}
	return c.row.works(c, name)
}

func (c *cell) awaitCleanUp(name string) {
	c.Helper()
	if c.row.cleanedUp != nil {
		c.eventually("nothing of "+name+" is left", func() error { return c.row.cleanedUp(c, name) })
	}
}

func (rule child) matches(owner string, obj *object) bool {
	return obj.GetKind() == rule.kind && strings.HasPrefix(obj.GetName(), strings.ReplaceAll(rule.prefix, "$name", owner))
}

func (c *cell) matching(rule child, owner string) []*object {
	return slices.DeleteFunc(c.list(rule.kind), func(obj *object) bool { return !rule.matches(owner, obj) })
}

func (c *cell) childrenOf(owner string) (all []*object) {
	for _, rule := range c.row.children {
		all = append(all, c.matching(rule, owner)...)
	}
	return all
}

// ruleFor returns the zero value for an object that is no child.
func (c *cell) ruleFor(owner string, obj *object) child {
	for _, rule := range c.row.children {
		if rule.matches(owner, obj) {
			return rule
		}
	}
	return child{}
}

func (c *cell) must(errs ...error) {
	c.Helper()
	harness.Must(c.T, errs...)
}

// eventually pauses longer than the harness does, because several rows poll the same server.
func (c *cell) eventually(what string, check func() error) {
	c.Helper()
	c.within(harness.Timeout, what, check)
}

func (c *cell) within(limit time.Duration, what string, check func() error) {
	c.Helper()
	harness.EventuallyWithin(c.T, limit, what, func() error {
		err := check()
		if err != nil {
			time.Sleep(80 * time.Millisecond)
		}
		return err
	})
}

func equal[T any](what string, got, want T) error {
	if !reflect.DeepEqual(got, want) {
		return fmt.Errorf("%s: got %#v, want %#v", what, got, want)
	}
	return nil
}
