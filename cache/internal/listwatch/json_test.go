// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	jsonserializer "k8s.io/apimachinery/pkg/runtime/serializer/json"
)

// clientGoEvents is what client-go encodes and decodes the events of a JSON watch with.
var clientGoEvents = jsonserializer.NewSerializerWithOptions(noKind{}, metadataScheme, metadataScheme, jsonserializer.SerializerOptions{})

// noKind ignores fields such as "kind" beside the type and the object, for which client-go would end the watch.
type noKind struct{}

func (noKind) Interpret([]byte) (*schema.GroupVersionKind, error) {
	return &schema.GroupVersionKind{}, nil
}

func FuzzEventDecoder(f *testing.F) {
	for _, event := range []string{
		`{"type":"ADDED","object":{"a":[1,{"b":"}\"{"}],"c":"\\"}}`,
		`{"type":"MODIFIED","object":{"type":"DELETED","object":{}}}`,
		`{"type":"DELETED","object":{},"more":{}}`,
		`{"type":"DELETED","object":{"a":1},"object":{"b":2}}`,
		`{"type":"ADDED","object":{},"type":"DELETED"}`,
		`{"type":"ERROR","object":{"kind":"Status"}}`,
		`{"type":"ADDED","object":null}`,
		`{"type":"ADDED","object": {} }`,
		`{"object":{},"type":"ADDED"}`,
		`{"type":1,"object":{}}`,
	} {
		f.Add([]byte(event))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if !json.Valid(data) {
			return // the framer ends the watch
		}
		var got, want metav1.WatchEvent
		_, _, wantErr := clientGoEvents.Decode(data, nil, &want)
		frame := bytes.Clone(data)
		_, _, err := eventDecoder{}.Decode(frame, nil, &got)
		clear(frame) // as the next event would
		if (err != nil) != (wantErr != nil) || err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("%s is decoded as %+v, %v; by client-go as %+v, %v", data, got, err, want, wantErr)
		}
	})
}

// If this fails, all events take the slow way.
func TestEventsOfServersAreSplit(t *testing.T) {
	want := metav1.WatchEvent{Type: "MODIFIED", Object: runtime.RawExtension{Raw: []byte(`{"kind":"Widget"}`)}}
	line, err := runtime.Encode(clientGoEvents, &want)
	if err != nil {
		t.Fatal(err)
	}
	var got metav1.WatchEvent
	if !splitEvent(bytes.TrimSpace(line), &got) || !reflect.DeepEqual(got, want) {
		t.Errorf("%s is split into %+v", line, got)
	}
}
