// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest_test

import (
	"errors"
	"testing"

	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest"
)

func TestWaitsEndBeforeTheDeadline(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster and the operator: make test-long runs it")
	}
	late, options := &harness.LateTest{T: t}, operatortest.Options{Dir: "../../examples/operator"}
	operator := operatortest.Start(late, options)

	late.Late.Store(true)
	late.WantFailure(func() {
		operator.Eventually(late, func() error { return nil }) // what is true already needs no time
		operator.Eventually(late, func() error { return errors.New("the page is empty") })
	}, "after 0s: the page is empty", "raise -timeout")

	late.Late.Store(true)
	late.WantFailure(func() { operatortest.Start(late, options) }, "cannot start the operator", "raise -timeout")
}
