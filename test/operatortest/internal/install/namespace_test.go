// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The namespace of a release is created even if no object names it.
func TestReleaseNamespaceIsCreated(t *testing.T) {
	installer, _ := newInstaller(t, fmt.Sprintf(operatorWithWebhook, ""))
	installer.project.ReleaseNamespace = "release"

	installer.addNamespaces()

	expect.Equal(t, "has the operator's namespace", installer.project.Has("Namespace", "", "own"), true)
	expect.Equal(t, "has the release's namespace", installer.project.Has("Namespace", "", "release"), true)
}
