// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"os"
	"os/exec"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A test binary that links this package does not inherit USE_EXISTING_CLUSTER. The test runs itself
// again with that variable.
func TestExistingClusterIsNotInherited(t *testing.T) {
	const isChild = "WHERRY_TEST_AS_CHILD"
	if os.Getenv(isChild) != "" {
		expect.Equal(t, "USE_EXISTING_CLUSTER", os.Getenv("USE_EXISTING_CLUSTER"), "")
		return
	}

	self, err := os.Executable()
	Must(t, err)
	child := exec.CommandContext(t.Context(), self, "-test.v", "-test.run=^"+t.Name()+"$")
	child.Env = append(child.Environ(), isChild+"=1", "USE_EXISTING_CLUSTER=true")

	output, err := child.CombinedOutput()

	expect.Contains(t, "output", string(output), "--- PASS: "+t.Name())
	Must(t, err)
}
