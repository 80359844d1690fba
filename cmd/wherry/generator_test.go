// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"log"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// standInGenerator is the main function of "stand-in-gen". The scripts of TestScript run it instead of
// controller-gen, which takes seconds to load an operator's imports.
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

// generateStandIns writes a minimal form of controller-gen's output for the project in dir: fixed
// roles, and for each kind a CRD that only lists the versions and marks the storage version.
func generateStandIns(dir string) error {
	proj, err := project.Open(dir)
	if err != nil {
		return err
	}
	proj.Files.Write("config/rbac/role.yaml", []byte(standInRoles))

	for _, kind := range proj.Config.Kinds() {
		stored, err := proj.Stored(kind)
		if err != nil {
			return err
		}
		group, plural := stored.QualifiedGroup(), stored.Plural

		crd := fmt.Appendf(nil, standInCRD, plural, group)
		for _, resource := range proj.Config.Versions(kind) {
			isStorage := resource.Version == stored.Version
			crd = fmt.Appendf(crd, "  - {name: %s, storage: %t}\n", resource.Version, isStorage)
		}
		proj.Files.Write("config/crd/bases/"+group+"_"+plural+".yaml", crd)
	}
	return proj.Files.Flush()
}
