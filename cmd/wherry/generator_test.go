// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"log"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// standInGenerator is the program that the scripts give to make generate. The real one takes seconds to load what an operator imports.
func standInGenerator() {
	err := generateStandIns(".")
	if err != nil {
		log.Fatal(err)
	}
}

const (
	standInRoles = `apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: manager-role}
rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: manager-role, namespace: system}
`
	standInCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %s.%s}
spec:
  versions:
`
)

// generateStandIns writes roles, and a CRD for each kind with only the names of its versions and which of them is stored.
func generateStandIns(dir string) error {
	p, err := project.Open(dir)
	if err != nil {
		return err
	}
	p.Files.Write("config/rbac/role.yaml", []byte(standInRoles))
	for _, kind := range p.Config.Kinds() {
		stored, err := p.Stored(kind)
		if err != nil {
			return err
		}
		crd := fmt.Appendf(nil, standInCRD, stored.Plural, stored.QualifiedGroup())
		for _, r := range p.Config.Versions(kind) {
			crd = fmt.Appendf(crd, "  - {name: %s, storage: %t}\n", r.Version, r.Version == stored.Version)
		}
		p.Files.Write("config/crd/bases/"+stored.QualifiedGroup()+"_"+stored.Plural+".yaml", crd)
	}
	return p.Files.Flush()
}
