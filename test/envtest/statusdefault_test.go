// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// crdWith returns a CRD whose two versions have these properties. The second one has a further
// property, because the server validates equal schemas only once.
func crdWith(t *testing.T, properties string) []*apiextensionsv1.CustomResourceDefinition {
	t.Helper()
	text := fmt.Sprintf(`
metadata: {name: notes.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: notes, kind: Note}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {%[1]s}}}}
  - {name: v2, served: true, schema: {openAPIV3Schema: {type: object, properties: {%[1]s, other: {type: string}}}}}
`, properties)

	crd := &apiextensionsv1.CustomResourceDefinition{}
	harness.Must(t, yaml.UnmarshalStrict([]byte(text), crd))
	return []*apiextensionsv1.CustomResourceDefinition{crd}
}

// statusProperties are those of a status that accepts the default in defaultedStatus.
const statusProperties = "properties: {observedGeneration: {type: integer}, " +
	"phase: {type: string}, ready: {type: integer}}"

// defaultedStatus returns a status with the given schema, and the default that new projects have.
func defaultedStatus(schema string) string {
	return "status: {type: object, default: {observedGeneration: -1}, " + schema + "}"
}

func statusWithRule(rule string) string {
	return defaultedStatus(statusProperties + ", x-kubernetes-validations: [{" + rule + "}]")
}

func statusWithGeneration(schema string) string {
	return defaultedStatus("properties: {observedGeneration: {" + schema + "}}")
}

// Parts of the fixes that an error can suggest.
const (
	fixAddField  = "ObservedGeneration int64"
	fixFieldType = "must be an int64 that accepts the default value"
	fixGuardRule = "with has() first"
	fixRelaxRule = "so that it accepts the default"
)

var invalidDefaults = map[string]struct {
	schema    string
	wantFixes []string
}{
	"no observedGeneration": {
		schema:    defaultedStatus("properties: {phase: {type: string}}"),
		wantFixes: []string{fixAddField},
	},
	"another unknown field": {
		schema:    "status: {type: object, default: {observedGeneration: -1, x: 1}, " + statusProperties + "}",
		wantFixes: []string{"add it to the type, or remove it from the default"},
	},
	"required fields": {
		schema:    defaultedStatus(statusProperties + ", required: [ready, phase]"),
		wantFixes: []string{"+optional above status.phase and status.ready,"},
	},
	"two mistakes": {
		schema:    defaultedStatus("properties: {phase: {type: string}}, required: [phase]"),
		wantFixes: []string{fixAddField, "above status.phase,"},
	},

	// The field observedGeneration rejects -1.
	"a minimum": {schema: statusWithGeneration("type: integer, minimum: 1"), wantFixes: []string{fixFieldType}},
	"an enum":   {schema: statusWithGeneration("type: integer, enum: [1, 2]"), wantFixes: []string{fixFieldType}},
	"a string":  {schema: statusWithGeneration("type: string"), wantFixes: []string{fixFieldType}},
	"a rule on the field": {
		schema:    statusWithGeneration("type: integer, x-kubernetes-validations: [{rule: 'self > 0'}]"),
		wantFixes: []string{fixFieldType},
	},

	// A rule reads a field that the default lacks.
	"a rule on an optional field": {
		schema:    statusWithRule("rule: 'self.ready >= 0'"),
		wantFixes: []string{fixGuardRule},
	},
	"a rule with a message": {
		schema:    statusWithRule("rule: 'self.ready >= 0', message: negative"),
		wantFixes: []string{fixGuardRule},
	},
	"a transition rule": {
		schema:    statusWithRule("rule: 'self.phase == oldSelf.phase'"),
		wantFixes: []string{fixGuardRule},
	},

	// The status as a whole rejects the default.
	"a rule that is false": {
		schema:    statusWithRule("rule: 'has(self.phase)'"),
		wantFixes: []string{fixRelaxRule},
	},
	"a rule that requires": {
		schema:    statusWithRule("rule: 'has(self.phase)', reason: FieldValueRequired, fieldPath: .phase"),
		wantFixes: []string{fixRelaxRule},
	},
	"minProperties": {
		schema:    defaultedStatus(statusProperties + ", minProperties: 2"),
		wantFixes: []string{fixRelaxRule},
	},

	// Other invalid defaults get no advice.
	"a default in the status": {
		schema: defaultedStatus(
			"properties: {observedGeneration: {type: integer}, phase: {type: string, default: 1}}"),
	},
	"a status in the spec": {
		schema: "spec: {type: object, properties: {" + defaultedStatus("properties: {}") + "}}",
	},
}

// The API server rejects a CRD whose default status does not fit its schema. CreateCRDs appends a
// list of fixes to that error, each only once although both versions have the mistake.
func TestInvalidDefaultOfAStatusIsExplained(t *testing.T) {
	t.Parallel()
	config := start(t, &envtest.Environment{})

	for name, tc := range invalidDefaults {
		err := envtest.CreateCRDs(config, crdWith(t, tc.schema))

		if !apierrors.IsInvalid(err) {
			t.Fatalf("%s: got %v, want an Invalid error", name, err)
		}
		fixes := strings.Split(err.Error(), "\n- ")[1:]
		if !slices.EqualFunc(fixes, tc.wantFixes, strings.Contains) {
			t.Errorf("%s: got %v\nwant the fixes %q", name, err, tc.wantFixes)
		}
	}

	// The rule that the advice gives as an example is valid.
	guarded := statusWithRule(`rule: "!has(self.phase) || self.phase != 'Unknown'"`)
	expect.ErrorIs(t, "CRD with the advised rule", envtest.CreateCRDs(config, crdWith(t, guarded)), nil)
}
