// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
)

func TestCommandLine(t *testing.T) {
	t.Setenv("WHERRY_APISERVER", "/nowhere")
	for _, c := range []struct{ line, prints, fails string }{
		{line: "", prints: "Available Commands"},
		{line: "help migrate", prints: "--undo"},
		{line: "cluster -h", prints: "--data-dir directory"},
		{line: "version", prints: "Wherry: from "},
		{line: "--version", prints: "Wherry: from "},
		{line: "add kind A --version", fails: "flag needs an argument: --version"},
		{line: "migrate --version", fails: "unknown flag: --version"},
		{line: "upgrade", fails: "does not use Wherry"},
		{line: "upgrade a b", fails: "see 'wherry upgrade --help'"},
		{line: "completion bash", prints: "__start_wherry"},
		{line: "__complete mi", prints: "migrate\t"},
		{line: "__complete cluster --wi", prints: "--without\t"},
		{line: "upgrad", fails: `unknown command "upgrad" (did you mean upgrade?); see 'wherry --help'`},
		{line: "help upgrad", fails: "did you mean upgrade?"},
		{line: "help add kinds", fails: "did you mean kind?"},
		{line: "help add kind", prints: "--plural"},
		{line: "completion csh", fails: "see 'wherry completion --help'"},
		{line: "version --x", fails: "unknown flag: --x; see 'wherry version --help'"},
		{line: "__complete new a --kind B", prints: "NoFileComp"},
		{line: "__complete add kind A --version v", prints: "NoFileComp"},
		{line: "new", fails: "DIR is missing"},
		{line: "add version A", fails: "VERSION is missing"},
		{line: "add kind A B", fails: `unexpected argument "B"`},
		{line: "add kind --namespaced false A", fails: "--flag=false"},
		{line: "new a --module a.io/a --group a.io --kind A --plural As", fails: "not a resource name"},
		{line: "migrate", fails: "DIR is missing"},
		{line: "migrate a b", fails: "see 'wherry migrate --help'"},
		{line: "migrate internal", fails: "not the root of a Go module"},
		{line: "cluster kubectl", fails: "put -- before"},
		{line: "cluster -- kubectl", fails: "WHERRY_APISERVER"},
	} {
		var out strings.Builder
		root := rootCommand(&out)
		root.SetErr(&out)
		root.SetArgs(strings.Fields(c.line))
		err := root.ExecuteContext(t.Context())
		if (err != nil) != (c.fails != "") || !strings.Contains(out.String(), c.prints) ||
			err != nil && (!strings.Contains(err.Error(), c.fails) || strings.Contains(err.Error(), "\n") || out.Len() > 0) {
			t.Errorf("%+v: %v\n%s", c, err, &out)
		}
	}
}

func TestClusterLine(t *testing.T) {
	const want = `'my bin/wherry' cluster --port=8 '--data-dir=it'\''s'`
	if got := clusterLine("my bin/wherry", []string{"--port=8", "--data-dir=it's"}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
