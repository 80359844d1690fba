// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"testing"

	"github.com/wherry-dev/wherry/examples/patterns/api"
)

func TestAddedLabel(t *testing.T) {
	checkSelectorsStay(t, remoteDeployment(&api.RemoteApp{}))
}
