// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault_test

import "testing"

// This test has its own file, because the documentation shows the whole file of an example only if
// that file has no test.
func TestExampleOfExplore(t *testing.T) {
	t.Parallel()
	testFaults(t)
}
