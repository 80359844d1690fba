// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"context"
	"fmt"
	"io"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var (
	aIsLost       = Findings{Lost: []string{"spec.a is lost"}}
	aIsSuspect    = Findings{Suspect: []string{"spec.a of own is lost when converted to other and back"}}
	storedAIsLost = Findings{StoredOnly: []string{"spec.a of other is lost when converted to own and back"}}
)

// twoBooleans is a spec in which Go sends both fields, also if they are false.
type twoBooleans struct {
	A bool `json:"a"`
	B bool `json:"b"`
}

// A write through the own version erases a forgotten field that only the stored version has.
func TestForgottenFieldOfTheStoredVersion(t *testing.T) {
	rejectsA := func(spec optional[string]) nothing {
		if spec.A != "" {
			panic(`strict decoding error: unknown field "spec.a"`)
		}
		return nothing{}
	}

	runCheckCases(t, []checkCase{
		{name: "string", fields: noFields, otherFields: stringField, conversion: forget[nothing, optional[string]](), want: storedAIsLost},
		{name: "int32", fields: noFields, otherFields: integerField, conversion: forget[nothing, plain[int32]](), want: storedAIsLost},
		{
			name: "Duration", fields: noFields, otherFields: stringField,
			conversion: forget[nothing, optional[*metav1.Duration]](),
			want:       storedAIsLost,
		},
		{
			name: "list of structs, which is reported once", fields: noFields,
			otherFields: "a: {type: array, items: {type: object, properties: {a: {type: boolean}, b: {type: boolean}}}}",
			conversion:  forget[nothing, optional[[]twoBooleans]](),
			want:        storedAIsLost,
		},
		{
			name: "inside a renamed struct", fields: noFields, otherFields: "b: {type: object, properties: {" + stringField + "}}",
			conversion: convertSpecs(
				func(nothing) renamed[*optional[string]] { return renamed[*optional[string]]{B: &optional[string]{}} },
				func(renamed[*optional[string]]) nothing { return nothing{} },
			),
			want: Findings{StoredOnly: []string{"spec.b.a of other is lost when converted to own and back"}},
		},
		{
			name: "the generated conversion rejects it", fields: noFields, otherFields: stringField,
			conversion: convertSpecs(func(nothing) optional[string] { return optional[string]{} }, rejectsA),
			want:       Findings{StoredOnly: []string{"spec.a of other cannot be converted to own, which has no such field"}},
		},
	})
}

func TestForgottenAnnotations(t *testing.T) {
	copyLabels := func(b box[nothing]) box[nothing] {
		return box[nothing]{ObjectMeta: metav1.ObjectMeta{Labels: b.Labels}}
	}
	replaceAnnotations := func(b box[nothing]) box[nothing] {
		b.Annotations = map[string]string{"example.com/converted": "true"}
		return b
	}
	lost := Findings{Lost: []string{"metadata.annotations is lost"}}

	runCheckCases(t, []checkCase{
		{name: "not copied", conversion: convertBoxes(copyLabels, unchanged), want: lost},
		{name: "replaced", conversion: convertBoxes(unchanged, replaceAnnotations), want: lost},
		{name: "on purpose", conversion: convertBoxes(copyLabels, unchanged), except: []string{"metadata.annotations"}},
	})
}

// Go sends a zero for these fields if the sample leaves them out, and the same zero comes back if
// the conversion forgets them.
func TestForgottenFieldWithAZero(t *testing.T) {
	type duration = plain[metav1.Duration]
	type quantity = plain[resource.Quantity]
	type list = plain[[]plain[int]]

	runCheckCases(t, []checkCase{
		{name: "Duration", fields: stringField, conversion: forget[duration, duration](), want: aIsLost},
		{name: "Quantity", fields: quantityField, conversion: forget[quantity, quantity](), want: aIsLost},
		{name: "IntOrString", fields: quantityField, conversion: forget[plain[intstr.IntOrString], nothing](), want: aIsLost},
		{name: "Boolean", fields: booleanField, conversion: forget[plain[bool], plain[bool]](), want: aIsLost},
		{name: "int32", fields: integerField, conversion: forget[plain[int32], plain[int32]](), want: aIsLost},
		{name: "float", fields: "a: {type: number, maximum: 0.5}", conversion: forget[plain[float64], plain[float64]](), want: aIsLost},
		{name: "enum", fields: "a: {type: integer, enum: [0, 7]}", conversion: forget[plain[int], plain[int]](), want: aIsLost},
		{name: "another type", fields: stringField, otherFields: integerField, conversion: forget[duration, plain[int]](), want: aIsLost},
		{
			name: "in a list", fields: "a: {type: array, items: {type: object, properties: {" + integerField + "}}}", sample: "a: [{}]",
			conversion: convertSpecs(func(spec list) list { return list{A: make([]plain[int], len(spec.A))} }, unchanged),
			want:       Findings{Lost: []string{"spec.a.a is lost"}},
		},
		{
			name: "taken from the wrong field", fields: booleanField + ", b: {type: boolean}",
			conversion: convertSpecs(func(spec twoBooleans) twoBooleans { return twoBooleans{A: spec.B, B: spec.B} }, unchanged),
			want:       aIsLost,
		},
		{name: "only in the own version", fields: stringField, otherFields: noFields, conversion: forget[duration, nothing](), want: aIsSuspect},
		{
			name: "under a rule about several fields", fields: integerField, rule: "self.a <= self.limit",
			conversion: forget[plain[int], plain[int]](),
			want:       aIsSuspect,
		},
	})
}

// Fill gives {} to an object without properties, in which Lost finds nothing to lose.
func TestForgottenFreeFormField(t *testing.T) {
	type raw = optional[*runtime.RawExtension]
	type rawList = optional[[]runtime.RawExtension]

	runCheckCases(t, []checkCase{
		{name: "pointer", fields: freeFormField, conversion: forget[raw, raw](), want: aIsLost},
		{name: "no pointer", fields: freeFormField, conversion: forget[plain[runtime.RawExtension], raw](), want: aIsLost},
		{
			name: "list", fields: "a: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}}",
			conversion: forget[rawList, rawList](),
			want:       aIsLost,
		},
		{name: "only in the own version", fields: freeFormField, otherFields: noFields, conversion: forget[raw, nothing](), want: aIsSuspect},
		{name: "empty struct", fields: "a: {type: object}", conversion: forget[optional[*nothing], optional[*nothing]](), want: aIsSuspect},
	})
}

// Only the sample's own values show these mistakes, so the made-up values must not replace them.
func TestSampleIsConvertedAsItIs(t *testing.T) {
	type pointer = optional[*bool]
	dropFalse := func(spec optional[bool]) pointer {
		if spec.A {
			return pointer{A: new(true)}
		}
		return pointer{}
	}

	runCheckCases(t, []checkCase{
		{
			name: "hard-coded true", fields: booleanField,
			conversion: convertSpecs(unchanged, func(plain[bool]) plain[bool] { return plain[bool]{A: true} }),
			want:       Findings{Lost: []string{"spec.a changed from false to true"}},
		},
		{
			name: "false comes back as nil", fields: booleanField, sample: "a: false",
			conversion: convertSpecs(func(spec pointer) optional[bool] { return optional[bool]{A: *spec.A} }, dropFalse),
			want:       aIsLost,
		},
	})
}

// Most objects have no annotations, so the conversion must also get such an object.
func TestWriteToNilAnnotationsIsRejected(t *testing.T) {
	annotate := func(b box[nothing]) box[nothing] {
		b.Annotations["example.com/converted"] = "true"
		return b
	}
	check, filled := checkCase{conversion: convertBoxes(annotate, unchanged)}.setUp(t)

	_, err := check.Run(t.Context(), filled)

	expect.ErrorIs(t, "error", err, Rejection("assignment to entry in nil map"))
}

// Nothing is written through a version that is not served, so it can lose no field.
func TestVersionThatIsNotServed(t *testing.T) {
	t.Run("own", func(t *testing.T) {
		check, filled := checkCase{fields: noFields, otherFields: stringField, conversion: forget[nothing, optional[string]]()}.setUp(t)
		check.Own.Served = false

		got, err := check.Run(t.Context(), filled)

		harness.Must(t, err)
		expect.Equal(t, "findings", got, Findings{})
	})
	t.Run("other", func(t *testing.T) {
		check, filled := checkCase{fields: booleanField, conversion: forget[plain[bool], plain[bool]]()}.setUp(t)
		check.Own.Storage, check.Other.Storage, check.Other.Served = true, false, false

		got, err := check.Run(t.Context(), filled)

		harness.Must(t, err)
		expect.Equal(t, "findings", got, Findings{})
	})
}

// A webhook that does not answer has rejected nothing, so the check must not pass, whichever of its
// requests fails.
func TestEachFailedRequestIsReported(t *testing.T) {
	onlyIfB := func(spec twoBooleans) twoBooleans { return twoBooleans{A: spec.A && spec.B, B: spec.B} }
	test := checkCase{
		fields:      booleanField + ", b: {type: boolean}",
		otherFields: booleanField + ", b: {type: boolean}, c: {type: string}",
		conversion:  convertSpecs(onlyIfB, unchanged),
	}

	// run lets one request fail, or none for 0. It returns the number of requests.
	run := func(failingRequest int) (requests int, err error) {
		check, filled := test.setUp(t)
		check.Convert = func(ctx context.Context, object *unstructured.Unstructured, version string) (*unstructured.Unstructured, error) {
			if requests++; requests == failingRequest {
				return nil, io.EOF
			}
			return test.conversion.convert(ctx, object, version)
		}
		_, err = check.Run(t.Context(), filled)
		return requests, err
	}
	requests, err := run(0)
	harness.Must(t, err)

	for failing := 1; failing <= requests; failing++ {
		_, err := run(failing)

		expect.ErrorIs(t, fmt.Sprintf("error if request %d fails", failing), err, io.EOF)
	}
}
