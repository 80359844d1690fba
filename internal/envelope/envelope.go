// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envelope

import (
	"bytes"
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const prefix = "k8s\x00"

// These are the protobuf field numbers of TypeMeta and Raw in runtime.Unknown.
const (
	kindField    = 1
	contentField = 2
)

// Unmarshaler is implemented by types that can decode themselves from protobuf.
type Unmarshaler interface{ Unmarshal([]byte) error }

// Is reports whether body begins with the prefix of an envelope.
func Is(body []byte) bool { return bytes.HasPrefix(body, []byte(prefix)) }

// Open extracts the kind and the encoded object from the envelope in body. To avoid copying a large
// list, content is a subslice of body.
func Open(body []byte) (kind runtime.TypeMeta, content []byte, err error) {
	if !Is(body) {
		return kind, nil, errors.New("the body does not start with the Kubernetes protobuf prefix")
	}

	err = EachField(body[len(prefix):], func(field protowire.Number, value []byte) error {
		switch field {
		case kindField:
			return kind.Unmarshal(value)
		case contentField:
			content = value
		}
		return nil
	})
	return kind, content, err
}

// Seal wraps an encoded object in an envelope.
func Seal(kind schema.GroupVersionKind, content []byte) ([]byte, error) {
	unknown := runtime.Unknown{Raw: content}
	unknown.APIVersion, unknown.Kind = kind.ToAPIVersionAndKind()

	body := make([]byte, len(prefix)+unknown.Size())
	_, err := unknown.MarshalTo(body[copy(body, prefix):])
	return body, err
}

// EachField calls visit for each field of a protobuf message, and stops at the first error. All
// fields must be length-delimited. The values are subslices of message.
func EachField(message []byte, visit func(field protowire.Number, value []byte) error) error {
	for len(message) > 0 {
		field, _, tagSize := protowire.ConsumeTag(message)
		if tagSize < 0 {
			return protowire.ParseError(tagSize)
		}
		value, size := protowire.ConsumeBytes(message[tagSize:])
		if size < 0 {
			return protowire.ParseError(size)
		}

		if err := visit(field, value); err != nil {
			return err
		}
		message = message[tagSize+size:]
	}
	return nil
}
