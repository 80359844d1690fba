// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/wherry-dev/wherry/test/operatortest/internal/shell"
)

// namespaceInRecipe returns the namespace that make render passes to its only helm template
// command, or "" if the recipe does not spell one out.
//
// Asking Helm instead would make the result depend on the current context of the user's kubeconfig.
func namespaceInRecipe(ctx context.Context, dir string) string {
	recipe, err := dryRunRender(ctx, dir) // make variables are already expanded in the output
	if err != nil {
		return "" // the real run succeeded, so the manifests are still usable
	}

	var calls [][]string
	for _, words := range shell.Commands(string(recipe)) {
		helm := slices.IndexFunc(words, isHelm)
		if helm >= 0 && slices.Contains(words[helm:], "template") {
			calls = append(calls, words[helm:])
		}
	}
	if len(calls) != 1 {
		return ""
	}

	namespace := namespaceFlag(calls[0])
	if len(validation.IsDNS1123Label(namespace)) > 0 {
		return "" // such as a variable of the shell
	}
	return namespace
}

// isHelm reports whether word names the Helm binary, possibly with a version, as in
// bin/helm-v4.2.0.
func isHelm(word string) bool {
	return strings.TrimRight(path.Base(word), "-_@v.0123456789") == "helm"
}

// namespaceFlag returns the value of the last --namespace or -n in args, or "".
func namespaceFlag(args []string) string {
	var namespace, previous string
	for _, arg := range args {
		if previous == "--namespace" || previous == "-n" {
			namespace = arg
		} else if value, found := strings.CutPrefix(arg, "--namespace="); found {
			namespace = value
		} else if value, found := strings.CutPrefix(arg, "-n"); found {
			namespace = strings.TrimPrefix(value, "=")
		}
		previous = arg
	}
	return namespace
}
