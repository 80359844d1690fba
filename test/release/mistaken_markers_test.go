// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"path/filepath"
	"strings"
	"testing"
)

// fieldsWithDefaults has two fields whose defaults replace a user's value, and a port, for which 0
// has no meaning.
const fieldsWithDefaults = `
// +kubebuilder:default=true
Purge bool ` + "`json:\"purge,omitempty\"`" + `
// +kubebuilder:default=3
// +kubebuilder:validation:Minimum=0
Retries int32 ` + "`json:\"retries,omitempty\"`" + `
// +kubebuilder:default=80
Port int32 ` + "`json:\"port,omitempty\"`\n"

// markersWithoutEffect go above a kind. The scaffold's own resource marker follows them.
const markersWithoutEffect = `
// +kubebuilder:resource:shortName=vt
// +kubebuilder:subresource:scale:specpath=.spec.size,statuspath=.status.observedGeneration
// +kubebuilder:printcolumn:name=Secret,type=string,JSONPath=.spec.SecretName`

// Mistakes in the API types only warn, until a conversion would change users' objects. Then make
// test fails, until its advice has been followed in every version.
func TestMakeTestReportsMistakesInTypes(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and testing it six times takes minutes")
	}
	t.Parallel()

	dir := newProject(t, "vault", "--module example.com/vault --group storage.example.com --kind Vault")
	oldTypes := filepath.Join(dir, "api/v1alpha1/vault_types.go")
	newTypes := filepath.Join(dir, "api/v1/vault_types.go")
	shell(t, dir, "rm test/e2e/vault_*test.go") // one small test replaces them
	write(t, filepath.Join(dir, "test/start/start_test.go"), testThatStartsTheOperator)
	insertAfter(t, oldTypes, "VaultSpec struct {", fieldsWithDefaults)
	insertAfter(t, oldTypes, "subresource:status", markersWithoutEffect)
	insertBefore(t, oldTypes, "func init()", "// +kubebuilder:rbac:groups=batch,resources=jobs,verbs=get\n")

	output, err := makeTest(t, dir)
	equal(t, "error with one version", err, nil)
	contains(t, output,
		"warning: api/v1alpha1/vault_types.go:",
		"Go omits Purge when it is false",
		"Go omits Retries when it is 0",
		"discards shortName=vt",
		"controller-gen ignores +kubebuilder:rbac here",
		"correct the path .spec.size of the scale subresource",
		`correct the path .spec.SecretName of the printer column "Secret"`)
	equal(t, "number of warnings", strings.Count(output, "warning: "), 6)

	shell(t, dir, "rm -r test/start; ../wherry add version Vault v1")
	output, err = makeTest(t, dir)
	equal(t, "fails with two versions", err != nil, true)
	contains(t, output,
		"spec.purge changed from false to true",
		"spec.retries changed from 0 to 3",
		"Make the field a pointer in every version")
	containsNone(t, output, "spec.port changed")

	pointers := []string{"Purge bool", "Purge *bool", "Retries int32", "Retries *int32"}
	replaceIn(t, newTypes, pointers...)
	output, err = makeTest(t, dir)
	equal(t, "fails with pointers in one version", err != nil, true)
	contains(t, output, "spec.purge changed from false to true")

	replaceIn(t, oldTypes, pointers...)
	output, err = makeTest(t, dir)
	if err != nil {
		t.Fatalf("make test with pointers in both versions: %v\n%s", err, output)
	}
	containsNone(t, output, "Go omits")
	containsNone(t, output, "warning: in a Vault")

	checkFieldOfTheStoredVersion(t, dir)
}

// vaultInV1 is a prerequisite that only the running operator can convert to the stored version.
const vaultInV1 = `apiVersion: storage.example.com/v1
kind: Vault
metadata: {name: prerequisite}
spec: {replicas: 1}
`

// checkFieldOfTheStoredVersion adds a field to the stored version v1alpha1, and lets the conversion
// to v1 drop it. The generated test must fail, and a test that starts only from v1 must warn.
func checkFieldOfTheStoredVersion(t *testing.T, dir string) {
	write(t, filepath.Join(dir, "test/prerequisites/vault.yaml"), vaultInV1)
	insertAfter(t, filepath.Join(dir, "api/v1alpha1/vault_types.go"), "VaultSpec struct {", "\nRegion string `json:\"region,omitempty\"`\n")
	replaceIn(t, filepath.Join(dir, "api/v1/vault_conversion.go"),
		"\nimport ", "\nimport \"example.com/vault/api/v1alpha1\"\nimport ",
		"return copyFields(hub, obj)", "hub.(*v1alpha1.Vault).Spec.Region = \"\"\nreturn copyFields(hub, obj)")

	output, err := makeTest(t, dir)
	equal(t, "fails for a field of the stored version", err != nil, true)
	contains(t, output, "a Vault loses data when converted from v1alpha1 to v1 and back", "spec.region is lost")
	containsNone(t, output, "warning: in a Vault")

	// Like the test that release 0.20 has generated, this one lacks the stored version in its scheme.
	replaceIn(t, filepath.Join(dir, "test/e2e/vault_v1_test.go"),
		", v1alpha1.AddToScheme", "",
		"operator.CheckConversion(t, stored, mayBeLost...)", "_ = stored")
	output, err = makeTest(t, dir)
	if err != nil {
		t.Fatalf("make test with a test that starts only from v1: %v\n%s", err, output)
	}
	contains(t, output, "warning: in a Vault, spec.region of v1alpha1 is lost when converted to v1 and back")
}
