// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"bytes"
	"encoding/json"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	jsonserializer "k8s.io/apimachinery/pkg/runtime/serializer/json"

	"github.com/wherry-dev/wherry/internal/expect"
)

// referenceCodec encodes and decodes the events of a JSON watch as client-go does.
var referenceCodec = jsonserializer.NewSerializerWithOptions(
	ignoreKind{}, metadataScheme, metadataScheme, jsonserializer.SerializerOptions{})

// ignoreKind is a MetaFactory that ignores a stray "kind" or "apiVersion" next to an event's type
// and object. eventDecoder ignores them too, whereas client-go would end the watch.
type ignoreKind struct{}

func (ignoreKind) Interpret([]byte) (*schema.GroupVersionKind, error) {
	return &schema.GroupVersionKind{}, nil
}

// For any valid JSON, eventDecoder and client-go must return the same event, or both must fail.
func FuzzEventDecoder(f *testing.F) {
	seeds := []string{
		`{"type":"ADDED","object":{"a":[1,{"b":"}\"{"}],"c":"\\"}}`,   // braces and escapes in strings
		`{"type":"MODIFIED","object":{"type":"DELETED","object":{}}}`, // nested event
		`{"type":"DELETED","object":{},"more":{}}`,                    // unknown field
		`{"type":"DELETED","object":{"a":1},"object":{"b":2}}`,        // duplicate object
		`{"type":"ADDED","object":{},"type":"DELETED"}`,               // duplicate type
		`{"type":"ERROR","object":{"kind":"Status"}}`,                 // type without a fast path
		`{"type":"ADDED","object":null}`,                              // no object
		`{"type":"ADDED","object": {} }`,                              // white space
		`{"object":{},"type":"ADDED"}`,                                // unusual order
		`{"type":1,"object":{}}`,                                      // invalid type
	}
	for _, seed := range seeds {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if !json.Valid(data) {
			return // client-go ends the watch before invalid JSON reaches the decoder
		}
		var got, want metav1.WatchEvent
		_, _, wantErr := referenceCodec.Decode(data, nil, &want)
		buffer := bytes.Clone(data)

		_, _, err := eventDecoder{}.Decode(buffer, nil, &got)
		clear(buffer) // a watch reuses its buffer, so got must not point into it

		if (err != nil) != (wantErr != nil) {
			t.Fatalf("decode %s: got error %v, but client-go returns %v", data, err, wantErr)
		}
		if err == nil {
			expect.Equal(t, "event decoded from "+string(data), got, want)
		}
	})
}

// splitEvent, the decoder's fast path, must accept the layout that API servers write. Otherwise
// every event would silently take the slow path.
func TestEventsOfServersAreSplit(t *testing.T) {
	want := metav1.WatchEvent{Type: "MODIFIED", Object: runtime.RawExtension{Raw: []byte(`{"kind":"Widget"}`)}}
	encoded := bytes.TrimSpace(must(runtime.Encode(referenceCodec, &want)))

	var got metav1.WatchEvent
	accepted := splitEvent(encoded, &got)

	expect.Equal(t, "splitEvent accepts "+string(encoded), accepted, true)
	expect.Equal(t, "event", got, want)
}
