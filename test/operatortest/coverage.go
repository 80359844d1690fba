// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/test/operatortest/internal/build"
)

// coverageOf returns the coverage settings of this test binary, so that the operator can use the
// same ones. It returns the zero value if this package should not set up coverage.
//
// The directory comes from the -test.gocoverdir flag rather than from GOCOVERDIR, because go test
// points that variable at a temporary directory.
func coverageOf(t testing.TB) build.Coverage {
	t.Helper()
	dirFlag := flag.Lookup("test.gocoverdir")
	if dirFlag == nil || dirFlag.Value.String() == "" || testing.CoverMode() == "" {
		return build.Coverage{}
	}

	// go test names its own directory "gocoverdir". Any other GOCOVERDIR was set by the project, which
	// then collects the operator's coverage itself.
	if envDir := os.Getenv("GOCOVERDIR"); envDir != "" && filepath.Base(envDir) != "gocoverdir" {
		return build.Coverage{}
	}

	dir, err := filepath.Abs(dirFlag.Value.String()) // the operator runs in another directory
	if err != nil {
		t.Fatal(err)
	}
	return build.Coverage{Mode: testing.CoverMode(), Dir: dir}
}
