// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"cmp"
	"context"
	"io"
	"maps"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const (
	purge   = "purge: {type: boolean, default: true}"
	retries = "retries: {type: integer, default: 3, minimum: 0}"
)

// A zeroCase is a kind with the versions "own" and "other", and their conversion.
type zeroCase struct {
	name        string
	fields      string // the properties of the schema, as YAML
	otherFields string // by default the same
	except      []string
	sample      map[string]any
	retired     bool                                              // the other version is not served
	convert     func(object map[string]any, version string) error // by default omitZeros
	want        string
}

func (c zeroCase) changedZeros(t *testing.T) ([]string, error) {
	own := versionWith(t, "own", c.fields)
	other := versionWith(t, "other", cmp.Or(c.otherFields, c.fields))
	filled := &unstructured.Unstructured{Object: map[string]any{}}
	other.Served = !c.retired
	maps.Copy(filled.Object, c.sample)
	Fill(filled.Object, own.Schema.OpenAPIV3Schema, c.except)

	convert := func(_ context.Context, object *unstructured.Unstructured, version string) (*unstructured.Unstructured, error) {
		object = object.DeepCopy()
		if c.convert != nil {
			return object, c.convert(object.Object, version)
		}
		omitZeros(object.Object)
		return object, nil
	}
	return ChangedZeros(t.Context(), convert, filled, own, other)
}

func versionWith(t *testing.T, name, fields string) Version {
	t.Helper()
	version := Version{Name: name}
	harness.Must(t, yaml.Unmarshal([]byte("schema: {openAPIV3Schema: {properties: {"+fields+"}}}"), &version))
	return version
}

// omitZeros does what omitempty does to fields that are not pointers.
func omitZeros(value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			omitZeros(item)
		}
	case map[string]any:
		maps.DeleteFunc(value, func(_ string, field any) bool { return isZero(field) })
		for _, field := range value {
			omitZeros(field)
		}
	}
}

func specWithRule(rule string) string {
	return "spec: {type: object, properties: {" + retries + "}, x-kubernetes-validations: [{rule: " + rule + "}]}"
}

func TestZeroThatBecomesTheDefaultIsFound(t *testing.T) {
	const purgeChanged = "purge changed from false to true"
	tests := []zeroCase{
		{name: "Boolean", fields: purge, want: purgeChanged},
		{name: "integer", fields: retries, want: "retries changed from 0 to 3"},
		{name: "float", fields: "ratio: {type: number, default: 0.5, minimum: 0}", want: "ratio changed from 0 to 0.5"},
		{name: "enum with 0", fields: "a: {type: integer, default: 1, minimum: 0, enum: [0, 1]}", want: "a changed from 0 to 1"},
		{name: "upper bound", fields: specWithRule("self.retries <= 10"), want: "spec.retries changed from 0 to 3"},
		{name: "immutable", fields: specWithRule("self.retries == oldSelf.retries"), want: "spec.retries changed from 0 to 3"},
		{name: "rule about two fields", fields: specWithRule("self.retries <= self.limit"), want: "spec.retries changed from 0 to 3"},
		{name: "rule about a list", fields: specWithRule("'self.a.all(i, i.retries > 0)'"), want: "spec.retries changed from 0 to 3"},
		{name: "default only in the other version", fields: "purge: {type: boolean}", otherFields: purge, want: purgeChanged},
		{
			name: "rule about another field of the same name",
			fields: "spec: {type: object, x-kubernetes-validations: [{rule: self.purge}]," +
				"properties: {a: {type: object, properties: {" + purge + "}}}}",
			want: "spec.a." + purgeChanged,
		},
		{
			name:   "in a list",
			fields: "list: {type: array, items: {type: object, properties: {" + purge + "}}}",
			want:   "list." + purgeChanged,
		},
		{
			name:   "in a map",
			fields: "map: {type: object, additionalProperties: {type: object, properties: {" + purge + "}}}",
			want:   "map." + purgeChanged,
		},
		{
			name:   "pointer in one version only",
			fields: purge,
			convert: func(object map[string]any, version string) error {
				if version == "other" {
					omitZeros(object)
				} else {
					object["purge"] = object["purge"] == true // as in Purge = &old.Purge
				}
				return nil
			},
			want: purgeChanged,
		},
		{
			name:   "beside a zero that is rejected",
			fields: purge + "," + retries,
			convert: func(object map[string]any, _ string) error {
				if isZero(object["retries"]) {
					return Rejection("retries must be positive")
				}
				omitZeros(object)
				return nil
			},
			want: purgeChanged,
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, err := test.changedZeros(t)

			harness.Must(t, err)
			expect.Equal(t, "changes", strings.Join(got, "\n"), test.want)
		})
	}
}

// A zero is reported only if users can write it, and it comes back with another meaning.
func TestOtherZerosAreNotReported(t *testing.T) {
	tests := []zeroCase{
		{name: "pointers", fields: purge + "," + retries, convert: func(map[string]any, string) error { return nil }},
		{name: "in except", fields: purge, except: []string{"purge"}},
		{name: "parent in except", fields: "spec: {type: object, properties: {" + purge + "}}", except: []string{"spec"}},
		{name: "no default", fields: "a: {type: boolean}"},
		{name: "default is false", fields: "a: {type: boolean, default: false}"},
		{name: "no minimum", fields: "a: {type: integer, default: 80}"},
		{name: "negative minimum", fields: "a: {type: integer, default: 1, minimum: -1}"},
		{name: "exclusive minimum", fields: "a: {type: integer, default: 1, minimum: 0, exclusiveMinimum: true}"},
		{name: "higher minimum in the other version", fields: retries, otherFields: "retries: {type: integer, minimum: 1}"},
		{name: "second minimum", fields: "a: {type: integer, default: 1, minimum: 0, allOf: [{minimum: 1}]}"},
		{name: "enum without false", fields: "a: {type: boolean, default: true, enum: [true]}"},
		{name: "rule on the field", fields: "a: {type: boolean, default: true, x-kubernetes-validations: [{rule: self}]}"},
		{name: "rule on the parent", fields: specWithRule("self.retries > 0")},
		{
			name: "rule on the list",
			fields: "list: {type: array, x-kubernetes-validations: [{rule: 'self.all(i, i.purge && i.ready)'}]," +
				"items: {type: object, properties: {" + purge + "}}}",
		},
		{
			name: "rule on the grandparent",
			fields: "spec: {type: object, x-kubernetes-validations: [{rule: self.a.purge}]," +
				"properties: {a: {type: object, properties: {" + purge + "}}}}",
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, err := test.changedZeros(t)

			harness.Must(t, err)
			expect.Equal(t, "changes", got, nil)
		})
	}
}

// The conversion gets a 0 only if the upper bounds of both versions allow it.
func TestUpperBoundMayForbidZero(t *testing.T) {
	for bound, wantTried := range map[string]bool{
		"maximum: -1":                                  false,
		"maximum: -0.5":                                false,
		"maximum: 0, exclusiveMaximum: true":           false,
		"x-kubernetes-validations: [{rule: self < 0}]": false,

		"maximum: 0":                                    true,
		"maximum: 1, exclusiveMaximum: true":            true,
		"x-kubernetes-validations: [{rule: self <= 0}]": true,
	} {
		tried := false
		test := zeroCase{
			fields:      "retries: {type: number, " + bound + "}",
			otherFields: retries,
			convert: func(object map[string]any, _ string) error {
				tried = tried || isZero(object["retries"])
				return nil
			},
		}

		_, err := test.changedZeros(t)

		harness.Must(t, err)
		expect.Equal(t, "0 is tried with "+bound, tried, wantTried)
	}
}

// A webhook that does not answer has not rejected the value, so the check must not pass.
func TestFailedRequestIsNoRejection(t *testing.T) {
	test := zeroCase{fields: purge, convert: func(map[string]any, string) error { return io.EOF }}

	_, err := test.changedZeros(t)

	expect.ErrorIs(t, "error", err, io.EOF)
}

// A conversion may rely on a rule that equates two fields. No other rule excuses a changed false.
func TestConversionMayRelyOnARule(t *testing.T) {
	const changed = "spec.tls changed from false to true"
	deriveTLS := func(object map[string]any, _ string) error {
		spec := object["spec"].(map[string]any)
		spec["tls"] = spec["secret"] != nil
		return nil
	}
	tests := map[string]struct{ rule, want string }{
		"rule about both fields":   {rule: "self.tls == has(self.secret)"},
		"rule about a longer name": {rule: "self.tlsOnly == has(self.secret)", want: changed},
		"negated rule":             {rule: "has(self.secret) != !self.tls"},
		"rule about another field": {rule: "self.tls == (self.mode != 'Disabled')", want: changed},
		"rule that allows false":   {rule: "self.tls == false || has(self.secret)", want: changed},
		"immutable field":          {rule: "self.tls == oldSelf.tls", want: changed},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			fields := "spec: {type: object, x-kubernetes-validations: [{rule: " + test.rule + "}]," +
				"properties: {tls: {type: boolean, default: true}, secret: {type: string}, mode: {type: string, enum: [Strict, Disabled]}}}"

			got, err := zeroCase{fields: fields, convert: deriveTLS}.changedZeros(t)

			harness.Must(t, err)
			expect.Equal(t, "changes", strings.Join(got, "\n"), test.want)
		})
	}
}

// Under a rule that equates two fields, false must still survive without the other field.
func TestRuleDoesNotHideALostZero(t *testing.T) {
	const changed = "spec.tls changed from false to true"
	const fields = "spec: {type: object, x-kubernetes-validations: [{rule: self.tls == has(self.secret)}]," +
		"properties: {tls: {type: boolean, default: true}, secret: {type: string}}}"

	// Each function is the way back, after Go has omitted the false.
	tests := map[string]func(spec map[string]any) error{
		"default in the conversion": func(spec map[string]any) error {
			spec["tls"] = spec["tls"] != false
			return nil
		},
		"conversion needs the default": func(spec map[string]any) error {
			if spec["tls"] == nil {
				return Rejection("nil pointer dereference")
			}
			return nil
		},
		"derived, and then omitted": func(spec map[string]any) error {
			spec["tls"] = spec["secret"] != nil
			omitZeros(spec)
			return nil
		},
	}
	for name, back := range tests {
		t.Run(name, func(t *testing.T) {
			convert := func(object map[string]any, version string) error {
				if version == "own" {
					return back(object["spec"].(map[string]any))
				}
				omitZeros(object)
				return nil
			}

			got, err := zeroCase{fields: fields, convert: convert}.changedZeros(t)

			harness.Must(t, err)
			expect.Equal(t, "changes", strings.Join(got, "\n"), changed)
		})
	}
}

// A Boolean may also be derived from a field that a value turns off, and not its absence.
func TestBooleanDerivedFromAValue(t *testing.T) {
	tests := map[string]struct{ schema, off string }{
		"enum":                  {schema: "{type: string, enum: [Disabled, Strict]}", off: "'Disabled'"},
		"number with a default": {schema: "{type: integer, minimum: 0, default: 443}", off: "0"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			fields := "spec: {type: object, x-kubernetes-validations: [{rule: self.tls == (self.source != " + test.off + ")}]," +
				"properties: {tls: {type: boolean, default: true}, source: " + test.schema + "}}"
			derive := func(object map[string]any, _ string) error {
				spec := object["spec"].(map[string]any)
				spec["tls"] = spec["source"] != "Disabled" && !isZero(spec["source"])
				return nil
			}

			got, err := zeroCase{fields: fields, convert: derive}.changedZeros(t)

			harness.Must(t, err)
			expect.Equal(t, "changes", strings.Join(got, "\n"), "")
		})
	}
}

// A false that survives only in an invalid object is lost.
func TestFalseMustSurviveInAValidObject(t *testing.T) {
	const fields = "spec: {type: object, required: [mode], x-kubernetes-validations: [{rule: self.tls == (self.mode != 'Disabled')}]," +
		"properties: {tls: {type: boolean, default: true}, mode: {type: string, enum: [Disabled, Strict]}}}"
	deriveWrongly := func(object map[string]any, _ string) error {
		spec := object["spec"].(map[string]any)
		spec["tls"] = spec["mode"] != nil
		return nil
	}

	got, err := zeroCase{fields: fields, convert: deriveWrongly}.changedZeros(t)

	harness.Must(t, err)
	expect.Equal(t, "changes", got, []string{"spec.tls changed from false to true"})
}

// A rule that two numbers differ allows 0, so it excuses no change.
func TestRuleAboutTwoNumbersDoesNotHideALostZero(t *testing.T) {
	const fields = "spec: {type: object, x-kubernetes-validations: [{rule: self.adminPort != self.port}]," +
		"properties: {adminPort: {type: integer, minimum: 0, default: 81}, port: {type: integer}}}"
	sample := map[string]any{"spec": map[string]any{"port": int64(80)}}
	fallBack := func(object map[string]any, _ string) error {
		if spec := object["spec"].(map[string]any); isZero(spec["adminPort"]) {
			spec["adminPort"] = spec["port"]
		}
		return nil
	}

	got, err := zeroCase{fields: fields, sample: sample, convert: fallBack}.changedZeros(t)

	harness.Must(t, err)
	expect.Equal(t, "changes", got, []string{"spec.adminPort changed from 0 to 80"})
}
