// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// make test says how many variants were left out, and how to try them. The line has the prefix that
// scripts ignore.
func TestVariantsBeyondTheLimitArePrinted(t *testing.T) {
	file := filepath.Join(t.TempDir(), "warnings.txt")
	t.Setenv("WHERRY_WARNINGS", file)
	wantAdvice := "call it again with exceptions"
	if testing.Short() {
		wantAdvice = "go test -v -run '^TestVariantsBeyondTheLimitArePrinted$' ./..."
	}
	var operator Operator

	operator.showReport(t, written.Key{}, &subject.Report{})
	operator.showReport(t, written.Key{}, &subject.Report{BeyondLimit: 8})

	printed, err := os.ReadFile(file)
	harness.Must(t, err)
	beginning, rest, _ := strings.Cut(string(printed), " of the variants")
	expect.Equal(t, "beginning", beginning, "CheckSpecs skipped 8")
	expect.Contains(t, "advice", rest, wantAdvice)
}
