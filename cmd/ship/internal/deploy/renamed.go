// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/internal/manifest/rbac"
)

// checkNoRenamedOperator returns an error if an operator whose objects have another prefix or suffix
// needs a CRD of the manifests. It may run in any namespace, including this operator's.
func (in installation) checkNoRenamedOperator(ctx context.Context, bindings bindingSet) error {
	if len(in.manifests.ofKind(crdKind)) == 0 {
		return nil
	}
	candidates, err := in.listOtherManagers(ctx, bindings)
	if err != nil {
		return err
	}

	var references manifests
	for _, b := range candidates {
		references = append(references, b.role)
	}
	roles, unread, err := in.kubectl.readable(ctx, references)
	if err != nil {
		return err
	}

	for _, b := range candidates {
		// The name alone proves nothing, because the project db-backup looks like backup with a prefix.
		isNamesake := strings.Contains(b.name, in.project+"-"+managerBinding)
		sharesKind := slices.ContainsFunc(roles, func(role *object) bool {
			if !b.role.describes(role) {
				return false
			}
			return in.grants(role, "/status") || (isNamesake && in.grants(role, ""))
		})
		mayShareKind := isNamesake && unread.describe(b.role.object)
		if !sharesKind && !mayShareKind {
			continue
		}

		account, err := in.firstExisting(ctx, slices.DeleteFunc(b.accounts(), bindings.hasAccount))
		if err != nil {
			return err
		}
		if account != nil {
			return fmt.Errorf("the operator %s in the namespace %s needs the same CRDs: check CONFIG.\n"+
				"To remove only this operator, run make undeploy with a CONFIG that leaves the CRDs out.\n"+
				"If that operator no longer runs, first run: %s", account.name, account.namespace, in.kubectl.line(b.deletion()...))
		}
	}

	if len(unread) > 0 {
		fmt.Fprintf(os.Stderr, "note: you may not read %s, so the check for other operators that need these CRDs leaves them out.\n",
			firstFew(unread.names()))
	}
	return nil
}

// listOtherManagers returns the bindings that are named like an operator's, but not like this one's.
func (in installation) listOtherManagers(ctx context.Context, bindings bindingSet) (others []binding, err error) {
	for _, kind := range []string{clusterRoleBindingKind, roleBindingKind} {
		all, err := in.listBindings(ctx, kind)
		if isForbidden(err) {
			fmt.Fprintf(os.Stderr, "note: you may not list %s, so the check for an operator with another prefix or suffix "+
				"that needs these CRDs leaves them out.\n", resourceOf(kind))
		} else if err != nil {
			return nil, err
		}

		for _, b := range all {
			hasOurName := slices.ContainsFunc(bindings.shipped, func(shipped binding) bool { return shipped.name == b.name })
			if strings.Contains(b.name, managerBinding) && !hasOurName {
				others = append(others, b)
			}
		}
	}
	return others, nil
}

// grants reports whether a rule of role names a kind that the manifests define. With the suffix
// "/status", the rule must allow writing the status, which only a controller of that kind does.
func (in installation) grants(role *object, suffix string) bool {
	for _, definition := range in.manifests.ofKind(crdKind) {
		plural, group, _ := strings.Cut(definition.GetName(), ".")
		for _, rule := range rbac.Rules(role) {
			namesKind := slices.Contains(rule.APIGroups, group) && slices.Contains(rule.Resources, plural+suffix)
			if namesKind && (suffix == "" || rbac.Allows(rule, group, plural+suffix, "update", "patch")) {
				return true
			}
		}
	}
	return false
}
