// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conversion

import (
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// Decoder decodes the objects of conversion requests. It is safe for concurrent
// use.
type Decoder struct{ decoder runtime.Decoder }

// NewDecoder returns a decoder for the types in scheme. Nil means the default
// scheme of package apiutil.
func NewDecoder(scheme *runtime.Scheme) *Decoder {
	if scheme == nil {
		scheme = apiutil.DefaultScheme()
	}
	return &Decoder{decoder: serializer.NewCodecFactory(scheme).UniversalDeserializer()}
}

// Decode decodes an object. If its kind is not in the scheme, Decode returns
// the kind and an error for which runtime.IsNotRegisteredError is true.
func (d *Decoder) Decode(content []byte) (runtime.Object, *schema.GroupVersionKind, error) {
	return d.decoder.Decode(content, nil, nil)
}

// DecodeInto decodes an object. If the object names its kind, and the type of
// into is in the scheme, the two must agree.
func (d *Decoder) DecodeInto(content []byte, into runtime.Object) error {
	if apiutil.IsNil(into) {
		return fmt.Errorf("decode into a %T: %w", into, apiutil.ErrNilObject)
	}
	return runtime.DecodeInto(d.decoder, content, into)
}
