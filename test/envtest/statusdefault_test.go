// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"fmt"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/test/envtest"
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
	if err := yaml.UnmarshalStrict([]byte(text), crd); err != nil {
		t.Fatal(err)
	}
	return []*apiextensionsv1.CustomResourceDefinition{crd}
}

func TestInvalidDefaultOfAStatusIsExplained(t *testing.T) {
	t.Parallel()
	config := start(t, &envtest.Environment{})

	const (
		generation = "observedGeneration: {type: integer}"
		fields     = "properties: {" + generation + ", phase: {type: string}, ready: {type: integer}}"

		addField, unknown = "ObservedGeneration int64", "add it to the type, or remove it from the default"
		allowValue, guard = "must be an int64 that accepts the default value", "with has() first"
		relax             = "so that it accepts the default"
	)
	status := func(schema string) string {
		return "status: {type: object, default: {observedGeneration: -1}, " + schema + "}"
	}
	withRule := func(rule string) string { return status(fields + ", x-kubernetes-validations: [{" + rule + "}]") }
	withGeneration := func(schema string) string { return status("properties: {observedGeneration: {" + schema + "}}") }

	for _, c := range []struct {
		name, properties string
		fixes            []string
	}{
		{"no observedGeneration", status("properties: {phase: {type: string}}"), []string{addField}},
		{"another unknown field", "status: {type: object, default: {observedGeneration: -1, x: 1}, " + fields + "}", []string{unknown}},
		{"required fields", status(fields + ", required: [ready, phase]"), []string{"+optional above status.phase and status.ready,"}},
		{"two mistakes", status("properties: {phase: {type: string}}, required: [phase]"), []string{addField, "above status.phase,"}},

		{"a minimum", withGeneration("type: integer, minimum: 1"), []string{allowValue}},
		{"an enum", withGeneration("type: integer, enum: [1, 2]"), []string{allowValue}},
		{"a string", withGeneration("type: string"), []string{allowValue}},
		{"a rule on the field", withGeneration("type: integer, x-kubernetes-validations: [{rule: 'self > 0'}]"), []string{allowValue}},

		{"a rule on an optional field", withRule("rule: 'self.ready >= 0'"), []string{guard}},
		{"a rule with a message", withRule("rule: 'self.ready >= 0', message: negative"), []string{guard}},
		{"a transition rule", withRule("rule: 'self.phase == oldSelf.phase'"), []string{guard}},
		{"a rule that is false", withRule("rule: 'has(self.phase)'"), []string{relax}},
		{"a rule that requires", withRule("rule: 'has(self.phase)', reason: FieldValueRequired, fieldPath: .phase"), []string{relax}},
		{"minProperties", status(fields + ", minProperties: 2"), []string{relax}},

		{"a default in the status", status("properties: {" + generation + ", phase: {type: string, default: 1}}"), nil},
		{"a status in the spec", "spec: {type: object, properties: {" + status("properties: {}") + "}}", nil},
	} {
		err := envtest.CreateCRDs(config, crdWith(t, c.properties))
		if !apierrors.IsInvalid(err) {
			t.Fatalf("%s: got %v, want an Invalid error", c.name, err)
		}

		fixes := strings.Split(err.Error(), "\n- ")[1:]
		if len(fixes) != len(c.fixes) {
			t.Errorf("%s: got %v\nwant the fixes %q", c.name, err, c.fixes)
			continue
		}
		for i, want := range c.fixes {
			if !strings.Contains(fixes[i], want) {
				t.Errorf("%s: got %v\nwant the fix %q", c.name, err, want)
			}
		}
	}

	if err := envtest.CreateCRDs(config, crdWith(t, withRule(`rule: "!has(self.phase) || self.phase != 'Unknown'"`))); err != nil {
		t.Errorf("the rule in the advice: got %v, want no error", err)
	}
}
