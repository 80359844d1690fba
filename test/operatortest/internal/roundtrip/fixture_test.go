// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"cmp"
	"context"
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The tests of Check use a kind Box with the versions "own" and "other", of which "other" is stored.
// Each version has a real Go type, because Go decides what is sent for a field that is not set.

// A box is one version of the kind.
type box[Spec any] struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              Spec `json:"spec"`
}

func (*box[Spec]) DeepCopyObject() runtime.Object { panic("Check copies only JSON objects") }

var ownKind = schema.GroupVersionKind{Group: "example.com", Version: "own", Kind: "Box"}

// A conversion has what a project's code provides for the kind.
type conversion struct {
	ownType runtime.Object
	convert Converter
}

// convertBoxes returns a conversion that, like the webhook, turns a panic into a Rejection.
func convertBoxes[Own, Other any](there func(box[Own]) box[Other], back func(box[Other]) box[Own]) conversion {
	convert := func(_ context.Context, object *unstructured.Unstructured, version string) (*unstructured.Unstructured, error) {
		if version == "other" {
			return callWithGoTypes(there, object, version)
		}
		return callWithGoTypes(back, object, version)
	}
	return conversion{ownType: &box[Own]{}, convert: convert}
}

// convertSpecs is like convertBoxes, and copies the metadata.
func convertSpecs[Own, Other any](there func(Own) Other, back func(Other) Own) conversion {
	return convertBoxes(
		func(b box[Own]) box[Other] { return box[Other]{ObjectMeta: b.ObjectMeta, Spec: there(b.Spec)} },
		func(b box[Other]) box[Own] { return box[Own]{ObjectMeta: b.ObjectMeta, Spec: back(b.Spec)} },
	)
}

// forget returns a conversion that copies the metadata, and nothing of the spec.
func forget[Own, Other any]() conversion {
	return convertSpecs(func(Own) (empty Other) { return empty }, func(Other) (empty Own) { return empty })
}

func unchanged[T any](value T) T { return value }

func callWithGoTypes[From, To any](
	convert func(From) To, object *unstructured.Unstructured, version string,
) (converted *unstructured.Unstructured, err error) {
	defer func() {
		if value := recover(); value != nil {
			err = Rejection(fmt.Sprint(value))
		}
	}()

	var from From
	mustRecode(object.Object, &from)
	converted = &unstructured.Unstructured{}
	mustRecode(convert(from), &converted.Object)
	converted.SetGroupVersionKind(ownKind.GroupKind().WithVersion(version))
	return converted, nil
}

func mustRecode(from, to any) {
	text, err := json.Marshal(from)
	if err == nil {
		err = json.Unmarshal(text, to)
	}
	if err != nil {
		panic(err)
	}
}

// A checkCase is the kind, with a test that calls CheckConversion for the version "own".
type checkCase struct {
	name        string
	fields      string // the properties of the spec, as YAML
	otherFields string // by default the same
	rule        string // a CEL rule of the own spec
	sample      string // the fields of the sample's spec, as YAML
	except      []string
	conversion  conversion
	want        Findings
}

// setUp returns the check, and the filled sample.
func (c checkCase) setUp(t *testing.T) (Check, *unstructured.Unstructured) {
	t.Helper()
	var rules string
	if c.rule != "" {
		rules = "x-kubernetes-validations: [{rule: '" + c.rule + "'}], "
	}
	own := versionWith(t, "own", "spec: {type: object, "+rules+"properties: {"+c.fields+"}}")
	other := versionWith(t, "other", "spec: {type: object, properties: {"+cmp.Or(c.otherFields, c.fields)+"}}")
	own.Served, other.Served, other.Storage = true, true, true

	// As in a test from release 0.20, the scheme lacks the stored version.
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(ownKind, c.conversion.ownType)

	sample, err := scheme.New(ownKind)
	harness.Must(t, err)
	harness.Must(t, yaml.UnmarshalStrict([]byte("spec: {"+c.sample+"}"), sample))
	filled := &unstructured.Unstructured{}
	mustRecode(sample, &filled.Object)
	filled.SetGroupVersionKind(ownKind)
	Fill(filled.Object, own.Schema.OpenAPIV3Schema, c.except)

	return Check{Convert: c.conversion.convert, Own: own, Other: other, Scheme: scheme, Except: c.except}, filled
}

// runCheckCases compares the findings of each case with those that it wants.
func runCheckCases(t *testing.T, cases []checkCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			check, filled := c.setUp(t)

			got, err := check.Run(t.Context(), filled)

			harness.Must(t, err)
			expect.Equal(t, "lost", got.Lost, c.want.Lost)
			expect.Equal(t, "suspect", got.Suspect, c.want.Suspect)
			expect.Equal(t, "lost of the stored version", got.StoredOnly, c.want.StoredOnly)
		})
	}
}

// These are the schemas that controller-gen writes, for a field called "a".
const (
	booleanField  = "a: {type: boolean}"
	integerField  = "a: {type: integer}"
	stringField   = "a: {type: string}" // also for a metav1.Duration
	quantityField = "a: {x-kubernetes-int-or-string: true}"
	freeFormField = "a: {type: object, x-kubernetes-preserve-unknown-fields: true}"
	noFields      = " "
)

// These specs have a single field. Go always sends that of plain, and omits the others if unset.
type (
	plain[T any] struct {
		A T `json:"a"`
	}
	optional[T any] struct {
		A T `json:"a,omitzero"`
	}
	renamed[T any] struct {
		B T `json:"b,omitzero"`
	}
	nothing struct{}
)
