// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/failure"
	"github.com/wherry-dev/wherry/test/internal/stock"
)

// A package runs on every stock server, unless it is limited to the oldest and PKG does not name it.
func TestStockServersOfPackages(t *testing.T) {
	both, oldest := []int{29, 34}, []int{29} // minor versions of Kubernetes
	for _, test := range []struct {
		pkg, dir string
		want     []int
	}{
		{dir: "test/bench/stock", want: both},
		{dir: "test/integration/ship", want: both},
		{dir: "test/integration/keep", want: both}, // stock.go does not name it
		{dir: "test/integration/manager", want: oldest},
		{dir: "test/integration/cluster", want: nil},
		{dir: "cmd/wherry/internal/storage", want: oldest},

		{pkg: "./test/...", dir: "test/integration/manager", want: both},
		{pkg: "./test/...", dir: "test/integration/cluster", want: nil},
		{pkg: "./test/integration/manager", dir: "test/integration/cache", want: nil},
		{pkg: "./cmd/wherry/internal/storage", dir: "cmd/wherry/internal/storage", want: both},
	} {
		steps, err := plan(root, stockMode, strings.Fields(test.pkg))
		must(t, err)

		var got []int
		for _, j := range onServers(jobsOf(root, steps), []stock.Server{{Minor: 29}, {Minor: 34}}, test.pkg != "") {
			if j.packageDir == test.dir {
				got = append(got, j.server.Minor)
			}
		}
		expect.Equal(t, "servers of "+test.dir+" with PKG="+test.pkg, got, test.want)
	}

	if _, err := plan(root, stockMode, []string{"./test/integration/cluster"}); err == nil {
		t.Error("a package that cannot run on a stock server was accepted")
	}
}

// A stock job tells its tests about the server and hides the embedded one. The command that repeats
// a failure names the same server.
func TestFailureOnAStockServer(t *testing.T) {
	t.Setenv("WHERRY_APISERVER", "embedded")
	dir := t.TempDir()
	write(t, filepath.Join(dir, "m/go.mod"), "module "+modulePath+"/m\n")
	write(t, filepath.Join(dir, "m/a/a_test.go"), `package a; import ("os"; "testing")
func TestA(t *testing.T) { t.Error(os.ExpandEnv("<$WHERRY_STOCK_MINOR> <$WHERRY_APISERVER>")) }`)
	jobs := jobsOf(dir, []step{{dir: "m", flags: []string{"-vet=off"}, packages: []string{"./a"}}})
	r := newReport(io.Discard, true)
	r.command = stockMode.command("")

	must(t, (&pool{root: dir, report: r}).run(t.Context(), onServers(jobs, []stock.Server{{Folder: "/my tools", Minor: 29}}, true)))

	expect.Equal(t, "summary", failure.Summary(r.failures), `1 failed: TestA
  TestA: a_test.go:2: <29> <>
      make test-stock WHERRY_STOCK='/my tools' PKG=./m/a RUN='^TestA$'
`)
}
