// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package makefile_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/compiler"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const quickFlagsFile = "test/internal/compiler/quickflags.txt"

// Tests get the compiler flags of the API server's build, so that they do not compile Kubernetes
// again. A benchmark gets none.
func TestOnlyTestsGetTheQuickFlags(t *testing.T) {
	dir := newFakeClone(t, "plain")
	harness.Must(t, os.WriteFile(filepath.Join(dir, "bin/go"), []byte("#!/bin/sh\necho \"$GOFLAGS\" >&2\n"), 0o700))
	// With this file, make does not announce a first run, so all of the output comes from go.
	harness.Must(t, os.WriteFile(filepath.Join(dir, "bin/ours.mod"), nil, 0o600))
	const plain = "-buildvcs=false"
	quick := plain + " " + compiler.QuickFlags()

	for _, tc := range []struct{ args, want string }{
		{args: "test", want: quick},
		{args: "test-gate", want: quick},
		{args: "test-long", want: quick},
		{args: "test-stock", want: quick},
		{args: "test TEST_FLAGS=-bench=.", want: plain},
		{args: "bench", want: plain},
		{args: "bench-build", want: plain},
		{args: "bench-storage", want: plain},
	} {
		output := runMake(t, dir, strings.Fields(tc.args)...)

		for _, flags := range strings.Split(strings.TrimSpace(output), "\n") {
			expect.Equal(t, "GOFLAGS of make "+tc.args, strings.TrimSpace(flags), tc.want)
		}
	}
}
