// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"

	"google.golang.org/protobuf/encoding/protowire"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
)

// decodeList decodes the answer to a list request. It does not need the Go type of the list, so programs link only that of the
// items.
func (lw *listWatch) decodeList(body []byte, contentType string) (*internalversion.List, error) {
	if media, _, err := mime.ParseMediaType(contentType); err == nil && media == runtime.ContentTypeProtobuf {
		return decodeProtobufList(body, lw.newItem)
	}
	var raw struct {
		metav1.TypeMeta `json:",inline"`
		Metadata        metav1.ListMeta   `json:"metadata"`
		Items           []json.RawMessage `json:"items"`
	}
	if err := utiljson.Unmarshal(body, &raw); err != nil {
		return nil, err
	}
	if raw.Kind == "Status" {
		return nil, errors.New("the server answered with a Status")
	}
	list := &internalversion.List{ListMeta: raw.Metadata, Items: make([]runtime.Object, 0, len(raw.Items))}
	for _, data := range raw.Items {
		item, err := lw.fromJSON(data)
		if err != nil {
			return nil, err
		}
		list.Items = append(list.Items, item)
	}
	return list, nil
}

// decodeObject decodes an answer with a single object, in protobuf or JSON.
func decodeObject(body []byte, into runtime.Object) error {
	envelope, isProtobuf := bytes.CutPrefix(body, []byte(protobufPrefix))
	if !isProtobuf {
		return decodeItem(body, into)
	}
	message, ok := into.(interface{ Unmarshal([]byte) error })
	if !ok {
		return fmt.Errorf("the server answered in protobuf, which %T does not read", into)
	}
	var unknown runtime.Unknown
	if err := unknown.Unmarshal(envelope); err != nil {
		return err
	}
	return message.Unmarshal(unknown.Raw)
}

func decodeItem(data []byte, into runtime.Object) error {
	u, ok := into.(*unstructured.Unstructured)
	if !ok {
		return utiljson.Unmarshal(data, into)
	}
	kind := u.GroupVersionKind()
	u.Object = nil
	if err := utiljson.Unmarshal(data, &u.Object); err != nil {
		return err
	}
	u.SetGroupVersionKind(kind) // items of a list need not say what they are
	return nil
}

// Kubernetes sends protobuf as a prefix of four bytes and an envelope, a runtime.Unknown, whose field 2 holds the list.
// Field 1 of every list is its metadata and field 2 its items. All these fields are length-delimited.
const (
	protobufPrefix = "k8s\x00"
	envelopeRaw    = 2
	listMetadata   = 1
	listItems      = 2
)

func decodeProtobufList(body []byte, newItem func() runtime.Object) (*internalversion.List, error) {
	envelope, ok := bytes.CutPrefix(body, []byte(protobufPrefix))
	if !ok {
		return nil, errors.New("the body does not begin like protobuf of Kubernetes")
	}
	list := &internalversion.List{}
	add := func(field protowire.Number, value []byte) error {
		switch field {
		case listMetadata:
			return list.ListMeta.Unmarshal(value)
		case listItems:
			item, ok := newItem().(interface {
				runtime.Object
				Unmarshal([]byte) error
			})
			if !ok {
				return fmt.Errorf("the server answered in protobuf, which %T does not read", newItem())
			}
			list.Items = append(list.Items, item)
			return item.Unmarshal(value)
		}
		return nil
	}
	return list, eachField(envelope, func(field protowire.Number, value []byte) error {
		if field == envelopeRaw {
			return eachField(value, add)
		}
		return nil
	})
}

// eachField calls do for each field of a message that has length-delimited fields only. Values are not copied.
func eachField(message []byte, do func(field protowire.Number, value []byte) error) error {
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
