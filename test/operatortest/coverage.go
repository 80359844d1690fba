// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/test/operatortest/internal/rehearsal"
)

// coverageOf returns how this test binary measures coverage, so that the operator can do the same.
// The variable GOCOVERDIR would not do: go test replaces it with a temporary directory.
func coverageOf(t testing.TB) rehearsal.Coverage {
	t.Helper()
	given := flag.Lookup("test.gocoverdir")
	if given == nil || given.Value.String() == "" || testing.CoverMode() == "" {
		return rehearsal.Coverage{}
	}
	if own := os.Getenv("GOCOVERDIR"); own != "" && filepath.Base(own) != "gocoverdir" { // that name is go test's
		return rehearsal.Coverage{} // the project collects the operator's counters itself
	}

	dir, err := filepath.Abs(given.Value.String()) // the operator runs in another directory
	if err != nil {
		t.Fatal(err)
	}
	return rehearsal.Coverage{Mode: testing.CoverMode(), Dir: dir}
}
