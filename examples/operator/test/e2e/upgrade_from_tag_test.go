// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"testing"

	"github.com/wherry-dev/wherry/test/operatortest"
)

// TestUpgradeFromTag runs the latest release with its samples, and checks that upgrading to the
// working tree harms none of them. It is skipped until the project has a tag such as v1.0.0.
func TestUpgradeFromTag(t *testing.T) {
	// List each intended change under the tag that it upgrades from, as the failure prints it.
	accepted := map[string][]string{
		// "v1.0.0": {"Deployment default/web: new image"},
	}

	tag := operatortest.LatestTag(t, "../..")
	t.Setenv("UPGRADE_FROM", tag)
	operator := start(t)
	operator.CheckUpgrade(t, operator.CreateSamples(t), accepted[tag]...)
}
