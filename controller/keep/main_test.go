// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"testing"

	"go.uber.org/goleak"

	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
)

// TestMain fails the run if a test leaves a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// check is for examples, which have no testing.T. The extra output makes the example fail.
func check(err error) {
	if err != nil {
		fmt.Println("unexpected error:", err)
	}
}

// Site is the custom resource that the examples reconcile.
type Site = keeptest.Site

// The examples use these fixtures without naming a package that their readers cannot import.
var (
	named     = keeptest.Named
	newScheme = keeptest.NewScheme
	newSite   = keeptest.NewSite
)
