// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"errors"
	"io"

	"google.golang.org/protobuf/encoding/protowire"
)

// Protobuf field numbers. The first field of every object is its metadata.
const (
	objectMetadata = 1

	metaName          = 1
	metaNamespace     = 3
	metaUID           = 5
	metaVersion       = 6
	metaLabels        = 11
	metaOwners        = 13
	metaManagedFields = 17

	labelKey   = 1
	labelValue = 2
)

// span is a range of offsets.
type span struct{ from, to int }

func (s span) of(data []byte) []byte { return data[s.from:s.to] }

// eachField calls do for each field of the protobuf message at the given span of data, until do returns false. For a field that
// is not length-delimited, such as a number, value is empty.
func eachField(data []byte, message span, do func(number int, value span) bool) error {
	for at := message.from; at < message.to; {
		number, kind, size := protowire.ConsumeTag(data[at:message.to])
		if size < 0 {
			return protowire.ParseError(size)
		}
		at += size
		if size = protowire.ConsumeFieldValue(number, kind, data[at:message.to]); size < 0 {
			return protowire.ParseError(size)
		}
		value := span{at + size, at + size}
		if kind == protowire.BytesType {
			_, prefix := protowire.ConsumeVarint(data[at:])
			value.from = at + prefix
		}
		if !do(int(number), value) {
			return nil
		}
		at += size
	}
	return nil
}

// errNoMetadata is returned for data that is not an API object.
var errNoMetadata = errors.New("the protobuf of an API object must begin with its metadata and have it once")

// metadataIn returns the span of the metadata in an object in protobuf. omitted is the number of bytes by which data is
// shorter than the object, because it is compressed.
func metadataIn(data []byte, omitted int) (span, error) {
	number, kind, tag := protowire.ConsumeTag(data)
	if tag < 0 || number != objectMetadata || kind != protowire.BytesType {
		return span{}, errNoMetadata
	}
	length, prefix := protowire.ConsumeVarint(data[tag:])
	from := tag + prefix
	if prefix < 0 || length > uint64(len(data)+omitted-from) {
		return span{}, io.ErrUnexpectedEOF
	}
	return span{from, from + int(length)}, nil
}
