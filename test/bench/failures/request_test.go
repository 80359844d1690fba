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

// A class is a set of requests that a fault can aim at.
type class string

const (
	anyRequest     class = "all requests"
	rootDiscovery  class = "discovery of the groups"
	groupDiscovery class = "discovery of a needed group"
	otherDiscovery class = "discovery of an unrelated group"
	streamedLists  class = "streamed lists"
	watches        class = "watches"
	lists          class = "lists"
	smallReads     class = "reads of one object"
	writes         class = "writes"
	labelPatches   class = "patches of the kept label" // no fault hits them, because the libraries send different numbers
	leaseRequests  class = "requests for the lease"
	eventWrites    class = "writes of events"
)

// request is an HTTP request as the server understands it.
type request struct {
	*http.Request
	key
	sent    time.Duration
	note    func(string) // adds to its line in the log
	body    []byte
	options metav1.ListOptions
	fields  fields.Selector
	format  runtime.SerializerInfo // of the answer
	partial bool                   // only metadata is asked for
}

func parseRequest(req *http.Request) (r *request, err error) {
	r = &request{Request: req}
	if req.Body != nil {
		defer func() { _ = req.Body.Close() }()
		if r.body, err = io.ReadAll(req.Body); err != nil {
			return nil, err
		}
	}
	path := strings.Replace(req.URL.Path, "/namespaces/"+namespace, "", 1)
	if prefix, rest, ok := strings.Cut(path, "/v1/"); ok {
		r.resource, r.name, _ = strings.Cut(rest, "/")
		if group, ok := strings.CutPrefix(prefix, "/apis/"); ok {
			r.resource += "." + group
		}
	}
	accept, mediaType := req.Header.Get("Accept"), runtime.ContentTypeJSON
	if strings.HasPrefix(accept, runtime.ContentTypeProtobuf) {
		mediaType = runtime.ContentTypeProtobuf
	}
	r.format, _ = runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), mediaType)
	r.partial = strings.Contains(accept, "as=PartialObjectMetadata")
	if err := metav1.Convert_url_Values_To_v1_ListOptions(new(req.URL.Query()), &r.options, nil); err != nil {
		return nil, err
	}
	r.fields, err = fields.ParseSelector(r.options.FieldSelector)
	return r, err
}

func (r *request) class() class {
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
	case r.Method == http.MethodPatch && r.name == labelled:
		return labelPatches
	case r.Method != http.MethodGet:
		return writes
	case r.options.SendInitialEvents != nil:
		return streamedLists
	case r.options.Watch:
		return watches
	case r.name != "" || r.options.Limit == 1 || strings.Contains(r.options.FieldSelector, "metadata.name="):
		return smallReads
	}
	return lists
}

func (r *request) selects(obj object) bool {
	return r.fields.Empty() || r.fields.Matches(fields.Set{"metadata.name": obj.GetName(), "metadata.namespace": namespace})
}

// inForm returns a stored object in the form that was asked for.
func (r *request) inForm(obj object) runtime.Object {
	if !r.partial {
		return obj
	}
	partial := meta.AsPartialObjectMetadata(obj)
	partial.SetGroupVersionKind(metav1.SchemeGroupVersion.WithKind("PartialObjectMetadata"))
	return partial
}

func (r *request) encode(obj runtime.Object) []byte {
	return must(runtime.Encode(r.format.Serializer, obj))
}

func (r *request) respond(code int, contentType string, body []byte) *http.Response {
	return &http.Response{
		Request: r.Request, StatusCode: code, Header: http.Header{"Content-Type": {contentType}},
		Body: io.NopCloser(bytes.NewReader(body)), ContentLength: -1,
	}
}

func (r *request) answer(code int, obj runtime.Object) *http.Response {
	return r.respond(code, r.format.MediaType, r.encode(obj))
}

func (r *request) refuse(err *apierrors.StatusError) *http.Response {
	resp := r.answer(int(err.ErrStatus.Code), statusOf(err))
	if d := err.ErrStatus.Details; d != nil && d.RetryAfterSeconds > 0 {
		resp.Header.Set("Retry-After", strconv.Itoa(int(d.RetryAfterSeconds)))
	}
	return resp
}

func statusOf(err *apierrors.StatusError) *metav1.Status {
	s := err.Status()
	s.APIVersion, s.Kind = "v1", "Status"
	return &s
}

// statusError returns the error with the usual reason for a code.
func statusError(code, retryAfter int) *apierrors.StatusError {
	err := apierrors.NewGenericServerResponse(code, "", schema.GroupResource{}, "", http.StatusText(code), retryAfter, false)
	err.ErrStatus.Details = &metav1.StatusDetails{RetryAfterSeconds: int32(retryAfter)}
	if code == http.StatusGone {
		err.ErrStatus.Reason = metav1.StatusReasonExpired
	}
	return err
}

// must is for calls that fail only if the test itself is wrong.
func must[T any](value T, err error) T {
	utilruntime.Must(err)
	return value
}
