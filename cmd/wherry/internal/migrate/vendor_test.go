// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"os"
	"path/filepath"
	"testing"
)

// If the vendor directory cannot be compared, the user gets the reason, and no claim that it differs.
func TestVendorCannotBeCompared(t *testing.T) {
	setUpProxy(t)
	dir := newOperator(t, t.TempDir())
	runGo(t, dir, "mod vendor")
	must(t, os.Symlink("missing", filepath.Join(dir, "vendor", "dangling")))

	output := mustMigrate(t, newCheckout(t, t.TempDir()), dir)

	wantContains(t, output, "could not be checked for edits", "dangling", "was left alone")
	wantNotContains(t, output, "differs")
}
