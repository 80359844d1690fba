// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command installer checks dist/install.yaml in the current project. It warns about objects that
// are too large for a client-side kubectl apply, and about webhooks whose CA will not be injected
// because an overlay sets namePrefix or nameSuffix.
package main

import (
	"fmt"
	"os"

	"github.com/wherry-dev/wherry/test/operatortest/internal/chart"
)

func main() {
	err := chart.CheckInstaller(os.Stderr, ".")
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}
