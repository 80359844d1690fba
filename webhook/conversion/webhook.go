// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conversion

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/testcontract"
	"github.com/wherry-dev/wherry/webhook/conversion/metrics"
	"github.com/wherry-dev/wherry/webhook/internal/limits"
	"github.com/wherry-dev/wherry/webhook/internal/review"
)

const (
	// maxBody is the maximal size of a review. The API server sends one object
	// at a time when it reads its storage, and accepts objects of up to 3 MiB.
	maxBody = 7 << 20
	// maxFullObjects is how many objects at the limits make a review too large.
	maxFullObjects = 2
	// maxReported is how many failed objects are listed in a response.
	maxReported = 10
)

// errPanic is sent to the caller after a panic.
var errPanic = errors.New("internal error occurred during conversion: the converter panicked; see the log of the webhook")

// NewWebhookHandler returns a handler for conversion requests. A kind is
// converted by its converter in registry or, if there is none, by its Go types.
// Converters can be registered later. A nil scheme means the default scheme of
// package apiutil, and a nil registry an empty one.
func NewWebhookHandler(scheme *runtime.Scheme, registry Registry) http.Handler {
	if scheme == nil {
		scheme = apiutil.DefaultScheme()
	}
	if registry == nil {
		registry = NewRegistry()
	}
	return &webhook{scheme: scheme, registry: registry, decoder: NewDecoder(scheme), typeConverter: typeConverter{scheme}}
}

type webhook struct {
	scheme        *runtime.Scheme
	registry      Registry
	decoder       *Decoder
	typeConverter typeConverter
}

// ServeHTTP handles a conversion review. The HTTP status is 200, also if
// objects cannot be converted. For an invalid request it is 400, 408, 413 or
// 415.
func (wh *webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	logger := log.Log.WithName("conversion-webhook")
	if given, err := logr.FromContext(r.Context()); err == nil { // from a handler around this one
		logger = given
	}
	incoming, err := read(w, r)
	if err != nil {
		code := review.CodeOf(err)
		logger.Error(err, "Cannot read the conversion review", "code", code)
		http.Error(w, err.Error(), code)
		return
	}
	logger = logger.WithValues("requestID", incoming.Request.UID, "desiredAPIVersion", incoming.Request.DesiredAPIVersion)
	response := wh.convert(log.IntoContext(r.Context(), logger), logger, incoming.Request)
	review.Write(w, logger, http.StatusOK, conversionReview{TypeMeta: incoming.TypeMeta, Response: response})
}

func read(w http.ResponseWriter, r *http.Request) (*conversionReview, error) {
	if r.Header.Get("Content-Type") == "" { // tests leave it out, because controller-runtime does not check it here
		header := http.Header{"Content-Type": {"application/json"}, "Content-Encoding": r.Header.Values("Content-Encoding")}
		r = &http.Request{Header: header, Body: r.Body, ContentLength: r.ContentLength}
	}
	body, err := review.Read(w, r, maxBody)
	if err != nil {
		return nil, err
	}
	if err := limits.Check("the review", body, maxFullObjects); err != nil {
		return nil, &review.Refusal{Code: http.StatusRequestEntityTooLarge, Reason: err.Error()}
	}
	incoming := &conversionReview{}
	if err := json.Unmarshal(body, incoming); err != nil {
		return nil, fmt.Errorf("couldn't decode the ConversionReview: %w", err)
	}
	if incoming.TypeMeta == (metav1.TypeMeta{}) {
		incoming.TypeMeta = metav1.TypeMeta{APIVersion: reviewGroup + "/v1", Kind: "ConversionReview"}
	}
	if incoming.Request == nil {
		return nil, &review.Refusal{Code: http.StatusBadRequest, Reason: "the conversion review has no request"}
	}
	return incoming, nil
}

// convert converts all objects. If some cannot be converted, the response
// contains the errors and no objects.
func (wh *webhook) convert(ctx context.Context, logger logr.Logger, req *conversionRequest) *conversionResponse {
	response := &conversionResponse{UID: req.UID, ConvertedObjects: []runtime.RawExtension{}}
	desired, err := schema.ParseGroupVersion(req.DesiredAPIVersion)
	if err == nil && desired.Empty() {
		err = errors.New("it is empty")
	}
	if err != nil {
		response.Result = failure(http.StatusBadRequest, fmt.Sprintf("desiredAPIVersion: %v", err))
		return response
	}
	converted := make([]runtime.RawExtension, 0, len(req.Objects))
	var failures []string
	for i, object := range req.Objects {
		dst, err := wh.convertOne(ctx, logger, object, desired)
		if err != nil {
			failures = append(failures, fmt.Sprintf("object %d of %d, %s: %v", i+1, len(req.Objects), describe(object.Raw), err))
			continue
		}
		converted = append(converted, dst)
	}
	if len(failures) > 0 {
		text := summary(failures)
		logger.Error(errors.New(text), "Cannot convert objects", "failed", len(failures), "objects", len(req.Objects))
		response.Result = failure(http.StatusUnprocessableEntity, text)
		return response
	}
	response.ConvertedObjects = converted
	response.Result = metav1.Status{Status: metav1.StatusSuccess}
	return response
}

func failure(code int32, message string) metav1.Status {
	return metav1.Status{Status: metav1.StatusFailure, Code: code, Message: message}
}

func summary(failures []string) string {
	if more := len(failures) - maxReported; more > 0 {
		failures = append(failures[:maxReported:maxReported], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(failures, "; ")
}

// convertOne converts one object. A panic of the converter becomes an error.
func (wh *webhook) convertOne(ctx context.Context, logger logr.Logger, object runtime.RawExtension, desired schema.GroupVersion) (converted runtime.RawExtension, err error) {
	defer func() {
		if r := recover(); r != nil {
			metrics.WebhookPanics.WithLabelValues().Inc()
			logger.Error(fmt.Errorf("panic: %v", r), "Observed a panic in a converter", "object", describe(object.Raw), testcontract.StackKey, string(debug.Stack()))
			for _, report := range utilruntime.PanicHandlers {
				report(log.IntoContext(ctx, logr.Discard()), r) // the default one would log it again
			}
			err = errPanic
		}
	}()
	if err := limits.Check("it", object.Raw, 1); err != nil {
		return converted, err
	}
	src, kind, err := wh.decoder.Decode(object.Raw)
	switch {
	case err != nil:
		return converted, err
	case kind.Group != desired.Group:
		return converted, fmt.Errorf("cannot convert it to another group, %s", desired)
	case kind.GroupVersion() == desired: // return it unchanged, with all fields
		return object, nil
	}
	dst, err := wh.scheme.New(desired.WithKind(kind.Kind))
	if err != nil {
		return converted, err
	}
	dst.GetObjectKind().SetGroupVersionKind(desired.WithKind(kind.Kind))
	converter, ok := wh.registry.GetConverter(kind.GroupKind())
	if !ok {
		converter = wh.typeConverter
	}
	if err := converter.ConvertObject(ctx, src, dst); err != nil {
		return converted, fmt.Errorf("from %s to %s: %w", kind.Version, desired.Version, err)
	}
	// A converter that copies its whole source also copies the old version.
	dst.GetObjectKind().SetGroupVersionKind(desired.WithKind(kind.Kind))
	return withMetadata(dst)
}

// withMetadata returns obj in a form whose JSON has the field metadata, without which the API server rejects the response.
//
// During a server-side apply, the API server converts fragments of an object, to find the fields that the manifest no longer has. Such a
// fragment can lack all metadata, and then a Go type with the tag omitzero leaves the field out.
func withMetadata(obj runtime.Object) (runtime.RawExtension, error) {
	if named, ok := obj.(metav1.Object); ok && named.GetName() != "" {
		return runtime.RawExtension{Object: obj}, nil
	}
	encoded, err := json.Marshal(obj)
	if err != nil {
		return runtime.RawExtension{}, err
	}
	var fields map[string]runtime.RawExtension
	err = json.Unmarshal(encoded, &fields)
	if err != nil {
		return runtime.RawExtension{}, err
	}
	if fields["metadata"].Raw == nil {
		fields["metadata"] = runtime.RawExtension{Raw: []byte("{}")}
		encoded, err = json.Marshal(fields)
	}
	return runtime.RawExtension{Raw: encoded}, err
}

// describe returns the kind and name of an object for error messages.
func describe(raw []byte) string {
	var metadata metav1.PartialObjectMetadata
	if err := json.Unmarshal(raw, &metadata); err != nil {
		return "which is not an object"
	}
	name := metadata.Name
	if metadata.Namespace != "" {
		name = metadata.Namespace + "/" + name
	}
	return fmt.Sprintf("%s %q", metadata.Kind, name)
}
