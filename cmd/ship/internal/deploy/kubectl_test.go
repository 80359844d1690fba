// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package deploy

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// kubectl delete must never get a Namespace, however the manifests are written.
func TestKubectlGetsNoNamespace(t *testing.T) {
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
			all, err := parseManifests([]byte(manifests))
			must(t, err)

			expect.Equal(t, "text", string(all.withoutNamespaces().text()), "---\n"+other+"\n")
		})
	}
}

// Without the user's variables and flags, kubectl would reach another cluster.
func TestKubectlGetsItsVariablesAndFlags(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	const script = `echo "$KUBECONFIG $1" >>writes`
	args := strings.Fields("KUBECONFIG=~/a:~/b sh ./kubectl --context=staging")

	got := runStep(t, script, namespaceWith(), "delete", args...)

	expect.Equal(t, "result", got, result{writes: "/home/me/a:/home/me/b --context=staging"})
}
