// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// make undeploy passes the output of omit to kubectl delete, so it must never have a Namespace.
func TestOmitPrintsNoNamespace(t *testing.T) {
	const (
		namespace = `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"team"}}`
		other     = `{"apiVersion":"example.com/v1","kind":"Namespace","metadata":{"name":"custom"}}`
	)
	list := func(items ...string) string {
		return `{"apiVersion":"v1","kind":"List","items":[` + strings.Join(items, ",") + "]}"
	}
	tests := map[string]string{
		"documents":      namespace + "\n---\n" + other,
		"empty document": "# a comment\n---\n" + other + "\n---\n" + namespace,
		"list":           list(namespace, other),
		"nested list":    list(list(namespace), other),
	}
	for name, manifests := range tests {
		t.Run(name, func(t *testing.T) {
			got := runCommand(t, "", manifests, "omit", "install.yaml")

			expect.Equal(t, "result", got, result{output: "---\n" + other})
		})
	}
}

// Without the user's variables and flags, kubectl would reach another cluster.
func TestKubectlGetsItsVariablesAndFlags(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	const script = `echo "$KUBECONFIG $1" >>writes`
	args := strings.Fields("delete install.yaml shop KUBECONFIG=~/a:~/b sh ./kubectl --context=staging")

	got := runCommand(t, script, namespaceWith(), args...)

	expect.Equal(t, "result", got, result{writes: "/home/me/a:/home/me/b --context=staging"})
}

// A wrong command line fails before kubectl runs.
func TestWrongArgumentsChangeNothing(t *testing.T) {
	tests := map[string]struct{ args, wantErr string }{
		"unknown subcommand": {"remove install.yaml shop sh ./kubectl", "usage:"},
		"no project":         {"delete install.yaml", "usage:"},
		"no kubectl":         {"delete install.yaml shop", "usage:"},
		"missing file":       {"delete missing.yaml shop sh ./kubectl", "missing.yaml"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			got := runCommand(t, recordWrite, namespaceWith(), strings.Fields(tc.args)...)

			expect.Equal(t, "writes", got.writes, "")
			expect.Contains(t, "error", fmt.Sprint(got.err), tc.wantErr)
		})
	}
}
