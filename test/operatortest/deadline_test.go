// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest"
)

// Shortly before go test's -timeout, waits give up with an explanation. Otherwise the test binary
// would panic without saying what the test was waiting for.
func TestWaitsEndBeforeTheDeadline(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster and the operator: make test-long runs it")
	}
	// A LateTest can pretend that its deadline is near, and records failures instead of failing.
	lateTest := &harness.LateTest{T: t}
	options := operatortest.Options{Dir: "../../examples/operator", Args: []string{"--watch-namespaces=default"}}
	operator := operatortest.Start(lateTest, options)

	// Eventually still accepts a condition that is already true, but does not wait for another.
	waitTwice := func() {
		operator.Eventually(lateTest, func() error { return nil })
		operator.Eventually(lateTest, func() error { return errors.New("the page is empty") })
	}
	lateTest.Late.Store(true)
	lateTest.WantFailure(waitTwice, deadline.ErrNear.Error()+"\nafter 0s: the page is empty")

	// The failure does not blame the controller for a status that it has had no time to write.
	site := website("unwatched")
	site.SetNamespace("kube-public")
	must(t, operator.Create(t.Context(), site))
	lateTest.Late.Store(true)
	lateTest.WantFailure(func() { operator.WaitForCondition(lateTest, site, "Ready") }, "is not Ready in generation 1: []\n")
	expect.Equal(t, "blames the setup", strings.Contains(lateTest.Failures(), "SetupWithManager"), false)

	// Start gives up too.
	startAnother := func() { operatortest.Start(lateTest, options) }
	lateTest.Late.Store(true)
	lateTest.WantFailure(startAnother, deadline.ErrNear.Error()+"\ncannot start the operator")
}

// A negative WaitTimeout does not mean "no limit", so Start rejects it.
func TestNegativeWaitTimeout(t *testing.T) {
	recorder := &harness.LateTest{T: t}
	start := func() { operatortest.Start(recorder, operatortest.Options{WaitTimeout: -1}) }

	recorder.WantFailure(start, "use a positive duration")
}
