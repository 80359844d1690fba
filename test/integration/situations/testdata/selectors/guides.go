// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"testing"

	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
)

func TestAddedLabel(t *testing.T) {
	site := &v1alpha1.Site{}
	checkSelectorsStay(t, deployment(site), service(site))
}
