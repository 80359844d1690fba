// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/internal/expect"
)

// unusualJSON has objects in which a search for the metadata could go wrong.
var unusualJSON = map[string]string{
	"no metadata":           `{}`,
	"null metadata":         `{"metadata":null}`,
	"empty labels":          `{"metadata":{"labels":{}}}`,
	"null fields":           `{"metadata":{"name":null,"uid":null,"labels":null,"ownerReferences":null}}`,
	"nested metadata":       `{"spec":{"metadata":{"name":"inner","labels":{"a":"b"}}},"metadata":{"name":"outer"}}`,
	"metadata in a string":  `{"a":"\"metadata\":{\"name\":\"text\"}\\","metadata":{"name":"real"}}`,
	"name in the labels":    `{"metadata":{"labels":{"name":"label","uid":"label"},"name":"real"}}`,
	"repeated metadata":     `{"metadata":{"name":"a","labels":{"a":"1"}},"metadata":{"uid":"u","labels":{"b":"2"}}}`,
	"repeated field":        `{"metadata":{"name":"a","name":"b","labels":{"a":"1"},"labels":{"b":"2"}}}`,
	"escaped keys":          `{"m\u0065tadata":{"n\u0061me":"a\u003cb","l\u0061bels":{"a\/b":"c"}}}`,
	"repeated with escapes": `{"metadata":{"name":"a"},"m\u0065tadata":{"name":"b"}}`,
	"other case":            `{"Metadata":{"name":"a"},"metadata":{"Name":"b","UID":"u"}}`,
	"white space":           "{\n\t\"metadata\" : {\r\n \"generation\" : 1 , \"name\" : \"a\" } , \"n\" : 1\n}\n",
	"name is a number":      `{"metadata":{"name":1}}`,
	"labels are a number":   `{"metadata":{"name":"a","labels":1}}`,
	"truncated":             `{"metadata":{"name":"a"},"spec":{"a`,
	"key without a value":   `{"metadata":{"name"}}`,
}

// unusualKind keeps these objects out of the compression dictionary of other tests.
var unusualKind = &Kind{GroupVersionKind: podKind.GroupVersion().WithKind("Unusual"), Type: podKind.Type}

// checkMetadata checks that the metadata that a packed object finds in data is what a full decoding
// gives. If that fails, the packed object must only not panic.
func checkMetadata(t *testing.T, data []byte) {
	var want struct {
		metav1.ObjectMeta `json:"metadata"`
	}
	wantErr := utiljson.Unmarshal(data, &want)

	if len(want.Labels) == 0 {
		want.Labels = nil // the labels are read from protobuf, which has no empty map
	}

	o, err := OfValidJSON(unusualKind, data)
	if err != nil {
		if wantErr == nil && data[0] == '{' {
			t.Errorf("%q: got the error %v, but a full decoding succeeds", data, err)
		}
		return
	}

	for _, got := range []*Object{o, o.Compressed()} {
		uid, labels, owners := got.GetUID(), got.GetLabels(), got.GetOwnerReferences()
		if wantErr != nil {
			continue
		}
		of := fmt.Sprintf(" of %q", data)
		expect.Equal(t, "namespace"+of, got.GetNamespace(), want.Namespace)
		expect.Equal(t, "name"+of, got.GetName(), want.Name)
		expect.Equal(t, "resourceVersion"+of, got.GetResourceVersion(), want.ResourceVersion)
		expect.Equal(t, "UID"+of, uid, want.UID)
		expect.Equal(t, "labels"+of, labels, want.Labels)
		expect.Equal(t, "owners"+of, owners, want.OwnerReferences)
	}
}

// The metadata that a packed object finds in JSON agrees with a full decoding.
func FuzzMetadataInJSON(f *testing.F) {
	f.Add(must(json.Marshal(pod("p"))))
	for _, text := range unusualJSON {
		f.Add([]byte(text))
	}
	f.Fuzz(checkMetadata)
}

// The same holds for generated objects whose keys are repeated, nested and in any order.
func TestMetadataInGeneratedJSON(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		checkMetadata(t, []byte(randomObject(random, 3)))
	}
}

// randomObject returns JSON whose members can be decoded both in an object and in its metadata.
func randomObject(random *rand.Rand, depth int) string {
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	text := func() string { return pick(`"a"`, `"b"`, `""`, `null`, `"}\"{"`, `"\\"`, `"\u00e9,"`) }
	space := func() string { return pick("", "", " ", "\n\t") }

	var members []string
	for range random.IntN(5) {
		key := pick("metadata", "metadata", "spec", "name", `n\u0061me`, "namespace", "resourceVersion", "uid", "labels", "ownerReferences")
		value := text()
		switch key {
		case "metadata", "spec":
			if depth == 0 {
				continue
			}
			value = randomObject(random, depth-1)
		case "labels":
			value = `{"` + pick("name", "metadata", "app") + `":` + text() + `}`
		case "ownerReferences":
			value = `[{"name":` + text() + `,"uid":` + text() + `}]`
		}
		members = append(members, space()+`"`+key+`"`+space()+":"+space()+value+space())
	}
	return "{" + strings.Join(members, ",") + "}"
}

// Only the cache may skip the validation. The exported method checks the syntax and all metadata.
func TestUnmarshalJSONRejectsInvalidObjects(t *testing.T) {
	cases := map[string]string{
		"invalid syntax in the spec": `{"metadata":{"name":"a"},"spec":{"a":tru}}`,
		"text after the object":      `{"metadata":{"name":"a"}} x`,
		"missing comma":              `{"metadata":{"name":"a"} "spec":{}}`,
		"labels are a number":        `{"metadata":{"name":"a","labels":1}}`,
		"invalid time":               `{"metadata":{"name":"a","creationTimestamp":"today"}}`,
		"invalid managedFields":      `{"metadata":{"name":"a","managedFields":[1]}}`,
	}
	for name, text := range cases {
		t.Run(name, func(t *testing.T) {
			if err := new(Object).UnmarshalJSON([]byte(text)); err == nil {
				t.Errorf("UnmarshalJSON(%s) returned nil, want an error", text)
			}
		})
	}
}

// Finding the name, the labels or the owners in JSON decodes no other metadata.
func TestMetadataInJSONIsNotDecodedWhole(t *testing.T) {
	const annotations = 500 // decoding one allocates at least once
	annotated := pod("p")
	for i := range annotations {
		annotated.Annotations[fmt.Sprint("note", i)] = "text"
	}
	data := must(json.Marshal(annotated))
	o := must(OfValidJSON(podKind, data))

	cases := map[string]func(){
		"OfValidJSON":        func() { must(OfValidJSON(podKind, data)) },
		"GetUID":             func() { o.GetUID() },
		"GetLabels":          func() { o.GetLabels() },
		"GetOwnerReferences": func() { o.GetOwnerReferences() },
	}
	for name, read := range cases {
		t.Run(name, func(t *testing.T) {
			if got := testing.AllocsPerRun(5, read); got >= annotations {
				t.Errorf("got %v allocations, want fewer than %d", got, annotations)
			}
		})
	}
}
