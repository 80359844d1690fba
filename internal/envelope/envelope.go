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

// The fields of runtime.Unknown that Open reads.
const (
	kindField    = 1
	contentField = 2
)

// Unmarshaler is a Go type that can be read from protobuf.
type Unmarshaler interface{ Unmarshal([]byte) error }

// Is reports whether a body is an envelope.
func Is(body []byte) bool { return bytes.HasPrefix(body, []byte(prefix)) }

// Open returns what an envelope holds. content is a part of body, because a list may be large.
func Open(body []byte) (kind runtime.TypeMeta, content []byte, err error) {
	if !Is(body) {
		return kind, nil, errors.New("the body does not begin like protobuf of Kubernetes")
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

// Seal returns the envelope for an encoded object.
func Seal(kind schema.GroupVersionKind, content []byte) ([]byte, error) {
	unknown := runtime.Unknown{Raw: content}
	unknown.APIVersion, unknown.Kind = kind.ToAPIVersionAndKind()
	body := make([]byte, len(prefix)+unknown.Size())
	_, err := unknown.MarshalTo(body[copy(body, prefix):])
	return body, err
}

// EachField calls do for each field of a message that has length-delimited fields only. Values are not copied.
func EachField(message []byte, do func(field protowire.Number, value []byte) error) error {
	for len(message) > 0 {
		field, _, tagSize := protowire.ConsumeTag(message)
		if tagSize < 0 {
			return protowire.ParseError(tagSize)
		}
		value, size := protowire.ConsumeBytes(message[tagSize:])
		if size < 0 {
			return protowire.ParseError(size)
		}
		if err := do(field, value); err != nil {
			return err
		}
		message = message[tagSize+size:]
	}
	return nil
}
