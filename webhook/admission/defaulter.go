// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"

	"gomodules.xyz/jsonpatch/v2"
	admissionv1 "k8s.io/api/admission/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
)

// Defaulter sets default values. Several goroutines can call it at the same
// time.
type Defaulter[T runtime.Object] interface {
	// Default modifies obj. An error rejects the request; if it wraps an API
	// status, the user gets that. RequestFromContext returns the request.
	// Default is not called for DELETE.
	Default(ctx context.Context, obj T) error
}

// CustomDefaulter is a defaulter for any type.
//
// Deprecated: use a Defaulter for the type.
type CustomDefaulter = Defaulter[runtime.Object]

type defaulterOptions struct {
	removeUnknownOrOmitable bool
}

// DefaulterOption changes the settings of a defaulter.
type DefaulterOption func(*defaulterOptions)

// DefaulterRemoveUnknownOrOmitableFields removes fields that are unknown to the
// Go type, and empty fields with omitempty. By default they are kept.
func DefaulterRemoveUnknownOrOmitableFields(o *defaulterOptions) { o.removeUnknownOrOmitable = true }

// WithDefaulter returns a webhook that calls defaulter. T must be a pointer to
// a struct. It panics if defaulter is nil.
func WithDefaulter[T runtime.Object](scheme *runtime.Scheme, defaulter Defaulter[T], opts ...DefaulterOption) *Webhook {
	return newDefaulter(scheme, defaulter, newOf[T](), opts)
}

// WithCustomDefaulter returns a webhook that calls defaulter for obj's type.
//
// Deprecated: use WithDefaulter.
func WithCustomDefaulter(scheme *runtime.Scheme, obj runtime.Object, defaulter CustomDefaulter, opts ...DefaulterOption) *Webhook {
	return newDefaulter(scheme, defaulter, newLike(obj), opts)
}

func newDefaulter[T runtime.Object](scheme *runtime.Scheme, defaulter Defaulter[T], object func() T, opts []DefaulterOption) *Webhook {
	if defaulter == nil {
		panic("admission: the defaulter is nil")
	}
	h := &defaulterHandler[T]{defaulter: defaulter, decoder: NewDecoder(scheme), object: object}
	for _, opt := range opts {
		opt(&h.options)
	}
	return &Webhook{Handler: h}
}

// newOf returns a function that creates empty objects of type T.
func newOf[T runtime.Object]() func() T { return newOfType[T](reflect.TypeFor[T]()) }

// newLike returns a function that creates empty objects of obj's type.
func newLike(obj runtime.Object) func() runtime.Object {
	return newOfType[runtime.Object](reflect.TypeOf(obj))
}

func newOfType[T runtime.Object](t reflect.Type) func() T {
	if t == nil || t.Kind() != reflect.Pointer {
		panic(fmt.Sprintf("admission: the object's type must be a pointer to a struct, got %v", t))
	}
	return func() T { return reflect.New(t.Elem()).Interface().(T) }
}

// defaulterHandler calls a defaulter and returns its changes as a patch.
type defaulterHandler[T runtime.Object] struct {
	defaulter Defaulter[T]
	decoder   Decoder
	object    func() T
	options   defaulterOptions
}

func (h *defaulterHandler[T]) Handle(ctx context.Context, req Request) Response {
	if req.Operation == admissionv1.Delete { // there is no new object
		return Allowed("")
	}
	obj := h.object()
	if err := decodeFor(req, h.decoder, req.Object, obj); err != nil {
		return Errored(http.StatusBadRequest, err)
	}
	before := obj.DeepCopyObject()
	if err := h.defaulter.Default(NewContextWithRequest(ctx, req), obj); err != nil {
		return errorResponse(err)
	}
	if h.options.removeUnknownOrOmitable {
		after, err := json.Marshal(obj)
		if err != nil {
			return Errored(http.StatusInternalServerError, err)
		}
		return PatchResponseFromRaw(req.Object.Raw, after)
	}
	if reflect.DeepEqual(before, obj) {
		return Allowed("")
	}
	patches, err := patchFor(req.Object.Raw, before, obj)
	if err != nil {
		return Errored(http.StatusInternalServerError, err)
	}
	return Patched("", patches...)
}

// patchFor returns the patch that makes the same changes to original as the
// defaulter made from before to after.
func patchFor(original []byte, before, after runtime.Object) ([]jsonpatch.Operation, error) {
	beforeText, beforeErr := json.Marshal(before)
	afterText, afterErr := json.Marshal(after)
	if err := cmp.Or(beforeErr, afterErr); err != nil {
		return nil, err
	}
	if bytes.Equal(bytes.TrimSpace(original), beforeText) { // the usual case for built-in kinds: decoding lost nothing
		return diffTexts(beforeText, afterText)
	}
	originalDoc, originalErr := parse(original)
	beforeDoc, beforeErr := parse(beforeText)
	afterDoc, afterErr := parse(afterText)
	if err := cmp.Or(originalErr, beforeErr, afterErr); err != nil {
		return nil, err
	}
	return diff(originalDoc, merge(originalDoc, beforeDoc, afterDoc)), nil
}

// errorResponse returns the response for an error of a defaulter or validator:
// the first API status that it wraps, with the complete error text, or status
// 403.
func errorResponse(err error) Response {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return Denied(err.Error())
	}
	result := status.Status()
	if _, bare := err.(apierrors.APIStatus); !bare { // include the text of the wrapping errors
		result.Message = err.Error()
	}
	return Response{AdmissionResponse: admissionv1.AdmissionResponse{Result: &result}}
}
