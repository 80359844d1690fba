// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package change

import (
	"fmt"
	"slices"
)

// scaffoldAccount is the name that the templates give to the operator's service account.
const scaffoldAccount = "controller-manager"

// OnBrokenBindings is the heading to print above the result of BrokenBindings.
const OnBrokenBindings = "These bindings refer to a service account that is not in the manifests, " +
	"so the operator does not get their roles.\n" +
	"In their files under config, set subjects to the operator's service account:"

// A manifest holds the fields of a Kubernetes object that can name a service account.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Subjects []struct{ Kind, Name string }
	Spec     struct {
		Template struct {
			Spec struct {
				Account string `yaml:"serviceAccountName"`
			}
		}
	}
}

// BrokenBindings finds role bindings that grant their role to a service account that is no longer
// in the manifests. This happens when the user has renamed the operator's service account, and a
// command then adds a binding that uses the name from the templates. rendered is the output of
// kustomize, and the result has one line for each broken binding.
//
// References to other accounts, such as Prometheus's, are not checked, because those accounts may
// already exist in the cluster.
func BrokenBindings(rendered, projectName string) (broken []string) {
	objects := decodeAll[manifest](rendered)
	var knownAccounts []string
	for _, o := range objects {
		// Assume that an account used by pods exists, because an administrator may create it.
		knownAccounts = append(knownAccounts, o.Spec.Template.Spec.Account)
		if o.Kind == "ServiceAccount" {
			knownAccounts = append(knownAccounts, o.Metadata.Name)
		}
	}

	for _, o := range objects {
		for _, subject := range o.Subjects {
			hasScaffoldName := subject.Name == scaffoldAccount || subject.Name == projectName+"-"+scaffoldAccount
			if subject.Kind == "ServiceAccount" && hasScaffoldName && !slices.Contains(knownAccounts, subject.Name) {
				broken = append(broken, fmt.Sprintf("%s %s refers to %s", o.Kind, o.Metadata.Name, subject.Name))
			}
		}
	}
	return broken
}
