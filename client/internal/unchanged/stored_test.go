// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package unchanged

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	"github.com/wherry-dev/wherry/internal/expect"
)

// To compare an apply with a cached object, the package reads built-in types by reflection, and
// encodes only custom types. Either way, it must see exactly what the object's JSON contains.

type textMarshaler string

func (s textMarshaler) MarshalText() ([]byte, error) { return []byte(s + "!"), nil }

// trickyObject is a custom type that uses the less common rules of encoding/json.
type trickyObject struct {
	corev1.ConfigMap
	*corev1.Volume
	Shadowing string `json:"data"` // hides ConfigMap.Data
	Quoted    int    `json:",string"`
	Text      textMarshaler
	IntKeys   map[int]float32
	Large     uint64 // may not fit an int64
	Array     [1]int
}

// The test fills every built-in kind and trickyObject with random values. The seeds are fixed, so a
// failure repeats on every run.
func TestStoredObjectIsReadAsEncodingJSONWritesIt(t *testing.T) {
	goTypes := map[string]reflect.Type{"trickyObject": reflect.TypeFor[trickyObject]()}
	for kind, goType := range scheme.Scheme.AllKnownTypes() {
		if reflect.PointerTo(goType).Implements(reflect.TypeFor[metav1.Object]()) {
			goTypes[kind.String()] = goType
		}
	}

	for name, goType := range goTypes {
		for seed := range uint64(20) {
			obj := reflect.New(goType)
			fillRandomly(rand.New(rand.NewPCG(seed, 0)), obj.Elem())

			if err := compareWithJSON(obj.Interface().(metav1.Object)); err != nil {
				t.Errorf("%s, seed %d: %v", name, seed, err)
			}
		}
	}
}

// compareWithJSON returns an error if the package reads anything else from obj than its JSON has.
func compareWithJSON(obj metav1.Object) error {
	wantJSON, err := json.Marshal(obj)
	if err != nil {
		return err
	}

	customJSON, err := jsonIfCustom(obj)
	if err != nil {
		return err
	}
	got, err := valueOf(obj, customJSON)
	if err != nil {
		return err
	}
	return firstDifference("", got, decode(wantJSON))
}

// firstDifference compares got with the decoded JSON value want. It checks each value both in parts
// and as a whole, because the package reads values in both ways.
func firstDifference(path string, got value.Value, want any) error {
	c := comparison{allocator: value.HeapAllocator}

	wantFields, _ := want.(map[string]any)
	for name, wantField := range wantFields {
		var fieldErr error
		found := c.hasField(got, name, func(gotField value.Value) bool {
			fieldErr = firstDifference(path+"."+name, gotField, wantField)
			return true
		})
		if !found {
			return fmt.Errorf("%s.%s is missing, want %v", path, name, wantField)
		}
		if fieldErr != nil {
			return fieldErr
		}
	}

	if !c.isEqual(want, got) {
		return fmt.Errorf("%s is %v, want %v", path, got.Unstructured(), want)
	}

	wantItems, _ := want.([]any)
	for i, wantItem := range wantItems {
		if err := firstDifference(path+"[]", got.AsList().At(i), wantItem); err != nil {
			return err
		}
	}
	return nil
}

// Encoding is slow, so it is reserved for the types that need it.
func TestBuiltInAndUnstructuredObjectsAreNotEncoded(t *testing.T) {
	for _, obj := range []metav1.Object{&appsv1.Deployment{}, &unstructured.Unstructured{}} {
		encoded, err := jsonIfCustom(obj)

		expect.ErrorIs(t, fmt.Sprintf("jsonIfCustom(%T)", obj), err, nil)
		expect.Equal(t, fmt.Sprintf("JSON of %T", obj), encoded, nil)
	}
}

// Each case applies one top-level field that the manager already owns. That is a no-op only if the
// JSON of the stored object has the field, with the same value.
func TestTypedObjectHasOnlyWhatItsJSONHas(t *testing.T) {
	revisionWith := func(data string) metav1.Object {
		return &appsv1.ControllerRevision{Data: runtime.RawExtension{Raw: []byte(data)}}
	}
	tests := map[string]struct {
		stored       metav1.Object
		field, value string
		wantNoOp     bool
	}{
		"valid raw JSON":   {stored: revisionWith(`{"a":1}`), field: "data", value: `{"a":1}`, wantNoOp: true},
		"invalid raw JSON": {stored: revisionWith(`{"a":`), field: "data", value: `{"a":1}`, wantNoOp: false},
		"encoded zero":     {stored: revisionWith(`{}`), field: "revision", value: `0`, wantNoOp: true},
		"omitted zero":     {stored: &corev1.Secret{}, field: "type", value: `""`, wantNoOp: false},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			kind := corev1.SchemeGroupVersion.WithKind("Any") // only the apiVersion must match
			tc.stored.(runtime.Object).GetObjectKind().SetGroupVersionKind(kind)
			ownsField := metav1.NewFieldsV1(`{"f:` + tc.field + `":{}}`)
			tc.stored.SetManagedFields([]metav1.ManagedFieldsEntry{
				{Manager: "us", Operation: "Apply", APIVersion: "v1", FieldsV1: ownsField},
			})
			body := fmt.Appendf(nil, `{"apiVersion":"v1","metadata":{},%q:%s}`, tc.field, tc.value)

			got := applied(&Write{Target: Target{Manager: "us"}, Body: body}, tc.stored, nil)

			expect.Equal(t, "no-op", got, tc.wantNoOp)
		})
	}
}

// validSamples has values for the types that would be invalid if their fields were random. Encoding
// alters several of them: a Time loses its nanoseconds, and the quantity 1000m becomes 1.
var validSamples = map[reflect.Type][]any{
	reflect.TypeFor[metav1.Time]():          {metav1.Unix(1e9, 5)},
	reflect.TypeFor[metav1.MicroTime]():     {metav1.UnixMicro(1e9, 5000)},
	reflect.TypeFor[metav1.FieldsV1]():      {*metav1.NewFieldsV1(`{"f:a":{}}`)},
	reflect.TypeFor[resource.Quantity]():    {resource.MustParse("1000m"), resource.MustParse("1.5Gi")},
	reflect.TypeFor[intstr.IntOrString]():   {intstr.FromInt32(80), intstr.FromString("http")},
	reflect.TypeFor[runtime.RawExtension](): {runtime.RawExtension{Raw: []byte(`{"a":null,"b":[1.0]}`)}},
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

// fillRandomly sets v and everything in it. A fifth of all values stay zero, to test omitempty.
func fillRandomly(random *rand.Rand, v reflect.Value) {
	const maxLen = 2
	const needsEscaping = "<\"ä\u2028\n"
	if !v.CanSet() || random.IntN(5) == 0 {
		return
	}

	switch kind := v.Kind(); {
	case validSamples[v.Type()] != nil:
		v.Set(reflect.ValueOf(pick(random, validSamples[v.Type()]...)))
	case kind == reflect.String:
		v.SetString(pick(random, "a", "b", needsEscaping))
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(pick[int64](random, 1, -2, math.MaxInt64))
	case v.CanUint():
		v.SetUint(random.Uint64())
	case v.CanFloat():
		v.SetFloat(pick(random, 1, 0.1, 1e21)) // encoded as an integer, a fraction and an exponent
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillRandomly(random, v.Elem())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			fillRandomly(random, v.Field(i))
		}
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), random.IntN(maxLen+1), maxLen))
		for i := range v.Len() {
			fillRandomly(random, v.Index(i))
		}
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range random.IntN(maxLen + 1) {
			key := reflect.New(v.Type().Key()).Elem()
			elem := reflect.New(v.Type().Elem()).Elem()
			fillRandomly(random, key)
			fillRandomly(random, elem)
			v.SetMapIndex(key, elem)
		}
	}
}
