// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest_test

import "testing"

// This test has its own file, because the documentation shows the whole file of an example only if
// that file has no test.
func TestExampleOfStart(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster and the operator: make test-long runs it")
	}
	t.Chdir("../../examples/operator/test/e2e")
	testWebsite(t)
}
