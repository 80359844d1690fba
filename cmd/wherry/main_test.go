// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
)

// Help, the version and shell completion work outside of a project.
func TestCommandLine(t *testing.T) {
	t.Setenv("WHERRY_APISERVER", "/nowhere") // so that no case can build or start a server
	tests := []struct{ args, wantOutput string }{
		{args: "", wantOutput: "Available Commands"},
		{args: "help migrate", wantOutput: "--undo"},
		{args: "help add kind", wantOutput: "--plural"},
		{args: "cluster -h", wantOutput: "--data-dir directory"},
		{args: "version", wantOutput: "Wherry: from "},
		{args: "--version", wantOutput: "Wherry: from "},
		{args: "completion bash", wantOutput: "__start_wherry"},

		// Shells call cobra's hidden command __complete. NoFileComp tells them not to offer files.
		{args: "__complete mi", wantOutput: "migrate\t"},
		{args: "__complete cluster --wi", wantOutput: "--without\t"},
		{args: "__complete new a --kind B", wantOutput: "NoFileComp"},
		{args: "__complete add kind A --version v", wantOutput: "NoFileComp"},
	}
	for _, tc := range tests {
		t.Run("wherry "+tc.args, func(t *testing.T) {
			output, err := runWherry(t, strings.Fields(tc.args)...)

			if err != nil {
				t.Errorf("got error %v, want none", err)
			}
			if !strings.Contains(output, tc.wantOutput) {
				t.Errorf("output does not contain %q:\n%s", tc.wantOutput, output)
			}
		})
	}
}

// A mistake on the command line gives an error of one line, and no other output.
func TestCommandLineErrors(t *testing.T) {
	t.Setenv("WHERRY_APISERVER", "/nowhere")
	tests := []struct{ args, wantErr string }{
		// Unknown commands.
		{args: "upgrad", wantErr: `unknown command "upgrad" (did you mean upgrade?); see 'wherry --help'`},
		{args: "help upgrad", wantErr: "did you mean upgrade?"},
		{args: "help add kinds", wantErr: "did you mean kind?"},
		{args: "completion csh", wantErr: "see 'wherry completion --help'"},

		// Wrong flags.
		{args: "add kind A --version", wantErr: "flag needs an argument: --version"},
		{args: "migrate --version", wantErr: "unknown flag: --version"},
		{args: "version --x", wantErr: "unknown flag: --x; see 'wherry version --help'"},
		{
			args:    "cluster kubectl get pods --namespace x",
			wantErr: `unknown flag: --namespace; see 'wherry cluster --help'; put -- before the command "kubectl"`,
		},
		{args: "cluster --storage memory kubectl get pods -n x", wantErr: `put -- before the command "kubectl"`},
		{args: "add kind --namespaced false A", wantErr: "--flag=false"},
		{args: "new a --module a.io/a --group a.io --kind A --plural As", wantErr: "not a resource name"},

		// Missing flags.
		{args: "new a", wantErr: "such as github.com/you/backup, with --module"},
		{args: "new a --module a.io/a --kind A", wantErr: "such as storage.example.com, with --group"},
		{args: "new a --module a.io/a --group a.io", wantErr: "pass only --module, and otherwise add --kind"},

		// Too few or too many arguments.
		{args: "new", wantErr: "DIR is missing"},
		{args: "migrate", wantErr: "DIR is missing"},
		{args: "add version A", wantErr: "VERSION is missing"},
		{args: "add kind A B", wantErr: `unexpected argument "B"`},
		{args: "upgrade a b", wantErr: "see 'wherry upgrade --help'"},
		{args: "migrate a b", wantErr: "see 'wherry migrate --help'"},
		{args: "cluster kubectl", wantErr: "put -- before"},

		// Valid commands that cannot work in this directory and environment.
		{args: "upgrade", wantErr: "does not use Wherry"},
		{args: "migrate internal", wantErr: "not the root of a Go module"},
		{args: "cluster -- kubectl", wantErr: "WHERRY_APISERVER"},
	}
	for _, tc := range tests {
		t.Run("wherry "+tc.args, func(t *testing.T) {
			output, err := runWherry(t, strings.Fields(tc.args)...)

			if err == nil || !strings.Contains(err.Error(), tc.wantErr) {
				t.Fatalf("got error %v, want one containing %q", err, tc.wantErr)
			}
			if strings.Contains(err.Error(), "\n") {
				t.Errorf("got error %q, want a single line", err)
			}
			if output != "" {
				t.Errorf("got output %q, want none", output)
			}
		})
	}
}

// A misspelled flag of the cluster itself is not blamed on a missing --.
func TestUnknownFlagOfTheCluster(t *testing.T) {
	t.Setenv("WHERRY_APISERVER", "/nowhere")
	const want = "unknown flag: --prot; see 'wherry cluster --help'"

	_, err := runWherry(t, "cluster", "--prot", "8", "--", "kubectl")

	if err == nil || err.Error() != want {
		t.Errorf("got error %v, want %q", err, want)
	}
}

// clusterLine returns a command for users to paste, and quotes only the words that need it.
func TestClusterLine(t *testing.T) {
	const want = `'my bin/wherry' cluster --port=8 '--data-dir=it'\''s'`
	if got := clusterLine("my bin/wherry", []string{"--port=8", "--data-dir=it's"}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// runWherry runs the command in this process, and returns its standard output and error together.
func runWherry(t *testing.T, args ...string) (string, error) {
	var output strings.Builder
	root := rootCommand(&output)
	root.SetErr(&output)
	root.SetArgs(args)
	err := root.ExecuteContext(t.Context())
	return output.String(), err
}
