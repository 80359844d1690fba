// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// This file parses and classifies the requests to the in-memory server, and builds its responses.

// A requestClass is a set of requests that a fault can target. Its value is the text in the log.
type requestClass string

const (
	anyRequest     requestClass = "all requests"
	rootDiscovery  requestClass = "discovery of the groups"
	groupDiscovery requestClass = "discovery of a needed group"
	otherDiscovery requestClass = "discovery of an unrelated group"
	streamedLists  requestClass = "streamed lists"
	watches        requestClass = "watches"
	lists          requestClass = "lists"
	smallReads     requestClass = "reads of one object"
	writes         requestClass = "writes"
	leaseRequests  requestClass = "requests for the lease"
	eventWrites    requestClass = "writes of events"

	// No fault hits the patches of operator.keepLabel, because Wherry may skip most of them.
	labelPatches requestClass = "patches of the kept label"
)

// request is an HTTP request as the server understands it.
type request struct {
	*http.Request
	key          // empty for discovery, and without a name for a collection
	body         []byte
	options      metav1.ListOptions
	fields       fields.Selector
	format       runtime.SerializerInfo // of the response: JSON or protobuf
	metadataOnly bool                   // the client asks for PartialObjectMetadata

	sent     time.Duration // since the start of the run
	addToLog func(string)  // extends the request's line in the log
}

func parseRequest(req *http.Request) (r *request, err error) {
	r = &request{Request: req, key: parsePath(req.URL.Path)}
	if req.Body != nil {
		defer func() { _ = req.Body.Close() }()
		if r.body, err = io.ReadAll(req.Body); err != nil {
			return nil, err
		}
	}

	accept := req.Header.Get("Accept")
	mediaType := runtime.ContentTypeJSON
	if strings.HasPrefix(accept, runtime.ContentTypeProtobuf) {
		mediaType = runtime.ContentTypeProtobuf
	}
	r.format, _ = runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), mediaType)
	r.metadataOnly = strings.Contains(accept, "as=PartialObjectMetadata")

	query := req.URL.Query()
	if err := metav1.Convert_url_Values_To_v1_ListOptions(&query, &r.options, nil); err != nil {
		return nil, err
	}
	r.fields, err = fields.ParseSelector(r.options.FieldSelector)
	return r, err
}

// parsePath returns the resource and name in a path. For example, it turns
// /apis/GROUP/v1/namespaces/default/leases/leader into "leases.GROUP" and "leader".
func parsePath(path string) key {
	path = strings.Replace(path, "/namespaces/"+namespace, "", 1)
	prefix, rest, ok := strings.Cut(path, "/v1/")
	if !ok {
		return key{}
	}

	resource, name, _ := strings.Cut(rest, "/")
	if group, ok := strings.CutPrefix(prefix, "/apis/"); ok {
		resource += "." + group
	}
	return key{resource: resource, name: name}
}

// class returns the most specific class of the request.
func (r *request) class() requestClass {
	switch {
	case r.URL.Path == "/api" || r.URL.Path == "/apis":
		return rootDiscovery
	case strings.HasPrefix(r.URL.Path, "/apis/unrelated"):
		return otherDiscovery
	case r.resource == "":
		return groupDiscovery
	case r.resource == leases:
		return leaseRequests
	case kinds[r.resource].Kind == "Event":
		return eventWrites
	case r.Method == http.MethodPatch && r.name == labelledName:
		return labelPatches
	case r.Method != http.MethodGet:
		return writes
	case r.options.SendInitialEvents != nil:
		return streamedLists
	case r.options.Watch:
		return watches
	case r.readsOneObject():
		return smallReads
	}
	return lists
}

// readsOneObject reports whether r is a Get, or a List with at most one result.
func (r *request) readsOneObject() bool {
	selectsByName := strings.Contains(r.options.FieldSelector, "metadata.name=")
	return r.name != "" || r.options.Limit == 1 || selectsByName
}

func (r *request) isLeaseWrite() bool { return r.resource == leases && r.Method != http.MethodGet }

// selects reports whether obj matches the field selector.
func (r *request) selects(obj object) bool {
	return r.fields.Empty() ||
		r.fields.Matches(fields.Set{"metadata.name": obj.GetName(), "metadata.namespace": namespace})
}

// inRequestedForm returns a stored object, or only its metadata if the client asked for that.
func (r *request) inRequestedForm(obj object) runtime.Object {
	if !r.metadataOnly {
		return obj
	}
	partial := meta.AsPartialObjectMetadata(obj)
	partial.SetGroupVersionKind(metav1.SchemeGroupVersion.WithKind("PartialObjectMetadata"))
	return partial
}

func (r *request) encode(obj runtime.Object) []byte {
	return must(runtime.Encode(r.format.Serializer, obj))
}

func (r *request) rawResponse(code int, contentType string, body []byte) *http.Response {
	return &http.Response{
		Request:       r.Request,
		StatusCode:    code,
		Header:        http.Header{"Content-Type": {contentType}},
		Body:          io.NopCloser(bytes.NewReader(body)),
		ContentLength: -1, // unknown
	}
}

func (r *request) objectResponse(code int, obj runtime.Object) *http.Response {
	return r.rawResponse(code, r.format.MediaType, r.encode(obj))
}

// errorResponse returns err as a Status, with a Retry-After header if err asks for a delay.
func (r *request) errorResponse(err *apierrors.StatusError) *http.Response {
	resp := r.objectResponse(int(err.ErrStatus.Code), statusOf(err))
	if d := err.ErrStatus.Details; d != nil && d.RetryAfterSeconds > 0 {
		resp.Header.Set("Retry-After", strconv.Itoa(int(d.RetryAfterSeconds)))
	}
	return resp
}

// statusOf returns the object that the server sends for an error.
func statusOf(err *apierrors.StatusError) *metav1.Status {
	s := err.Status()
	s.APIVersion, s.Kind = "v1", "Status"
	return &s
}

// statusError returns the error with the usual reason for a code.
func statusError(code, retryAfter int) *apierrors.StatusError {
	err := apierrors.NewGenericServerResponse(
		code, "", schema.GroupResource{}, "", http.StatusText(code), retryAfter, false)
	err.ErrStatus.Details = &metav1.StatusDetails{RetryAfterSeconds: int32(retryAfter)}
	if code == http.StatusGone {
		err.ErrStatus.Reason = metav1.StatusReasonExpired
	}
	return err
}

// statusResponse returns an error response with the usual reason for a code.
func (r *request) statusResponse(code int) *http.Response {
	return r.errorResponse(statusError(code, 0))
}

// retryLaterResponse is the response while the watch cache is not ready.
func (r *request) retryLaterResponse() *http.Response {
	const retryAfterSeconds = 1
	return r.errorResponse(statusError(http.StatusTooManyRequests, retryAfterSeconds))
}

// must panics on an error. It is for calls that fail only if the test itself is wrong.
func must[T any](value T, err error) T {
	utilruntime.Must(err)
	return value
}
