// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"

	"github.com/wherry-dev/wherry/manager"
)

// Transport returns a transport through which [Explore] injects faults into HTTP requests to a
// system outside the cluster. Call it in Setup, with Setup's manager, and pass the result to that
// system's client. Requests are sent with next, or with [http.DefaultTransport] if next is nil.
//
// Reports and plans (a plan is one fault at one place) identify a request by its method and path,
// such as "PUT /v1/databases/*". A path segment that contains a digit is assumed to be an ID and is
// written as *, unless it is a version such as v1.
//
// The transport buffers each response in full, so do not use it for a streaming client.
func Transport(mgr manager.Manager, next http.RoundTripper) http.RoundTripper {
	if next == nil {
		next = http.DefaultTransport
	}
	return &outsideTransport{mgr, next}
}

// Call lets [Explore] inject faults into a call to an outside system whose client does not use
// HTTP, and so cannot use [Transport]. It normally runs do and returns its result. If a fault is
// injected, Call returns an error instead, and do may run immediately, later or not at all. The
// name, such as "CreateBucket", identifies the call in plans and must be the same in every run.
//
// The function do must use the context passed to it and must not modify the caller's variables,
// because Explore simulates a late call by running do after Call has already returned an error.
func Call[T any](ctx context.Context, mgr manager.Manager, name string, do func(context.Context) (T, error)) (T, error) {
	result, err := makeCall(ctx, mgr, call{name: name, kind: anyCall}, func(ctx context.Context) reply[T] {
		value, err := do(ctx)
		return reply[T]{value: value, err: err, summary: "ok"}
	})

	var zero T
	if status, ok := errors.AsType[statusError](err); ok {
		return zero, errors.New(errorMark + http.StatusText(status.code))
	}
	if isFault(err) {
		return zero, err
	}
	return result, err
}

type outsideTransport struct {
	mgr  manager.Manager
	next http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t *outsideTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	requestBody, err := readAndClose(req.Body)
	if err != nil {
		return nil, err
	}

	c := call{name: req.Method + " " + withoutIDs(req.URL.Path), kind: writingRequest}
	if req.Method == "" || req.Method == http.MethodGet || req.Method == http.MethodHead {
		c.kind = readingRequest
	}

	// A late call needs its own copy of the request, because the caller may have reused req by then.
	saved := req.Clone(req.Context())
	res, err := makeCall(req.Context(), t.mgr, c, func(ctx context.Context) reply[*http.Response] {
		return t.exchange(ctx, saved, requestBody)
	})
	if status, ok := errors.AsType[statusError](err); ok {
		return failureResponse(req, status.code), nil
	}
	return res, err
}

// exchange sends a copy of req with the given body. It buffers the body of the response, so that
// the caller can still read it.
func (t *outsideTransport) exchange(ctx context.Context, req *http.Request, body []byte) reply[*http.Response] {
	req = req.Clone(ctx)
	req.Body = http.NoBody
	if len(body) > 0 {
		req.Body = io.NopCloser(bytes.NewReader(body))
	}

	res, err := t.next.RoundTrip(req)
	if err != nil {
		return reply[*http.Response]{err: err}
	}

	responseBody, err := readAndClose(res.Body)
	if err != nil {
		return reply[*http.Response]{err: err}
	}
	res.Body = io.NopCloser(bytes.NewReader(responseBody))
	return reply[*http.Response]{value: res, summary: fmt.Sprint(res.StatusCode), content: fmt.Sprintf("%s %s", body, responseBody)}
}

func readAndClose(body io.ReadCloser) ([]byte, error) {
	if body == nil {
		return nil, nil
	}
	content, err := io.ReadAll(body)
	return content, errors.Join(err, body.Close())
}

// failureResponse returns an injected error response. It omits the optional Retry-After header,
// which would make the client wait in real time.
func failureResponse(req *http.Request, status int) *http.Response {
	body := fmt.Sprintf(`{"message":%q}`, errorMark+http.StatusText(status))
	return &http.Response{
		StatusCode:    status,
		Status:        fmt.Sprint(status, " ", http.StatusText(status)),
		Proto:         "HTTP/1.1",
		ProtoMajor:    1,
		ProtoMinor:    1,
		Header:        http.Header{"Content-Type": {"application/json"}},
		Body:          io.NopCloser(strings.NewReader(body)),
		ContentLength: int64(len(body)),
		Request:       req,
	}
}

var (
	idSegment      = regexp.MustCompile(`\d|^[A-Z]{16,}$`)
	versionSegment = regexp.MustCompile(`^v\d{1,2}((alpha|beta)\d*)?$`)
)

// withoutIDs masks the path segments that look like IDs, since they may differ between runs.
func withoutIDs(path string) string {
	parts := strings.Split(strings.TrimPrefix(path, "/"), "/")
	for i, part := range parts {
		if idSegment.MatchString(part) && !versionSegment.MatchString(part) {
			parts[i] = "*"
		}
	}
	return "/" + strings.Join(parts, "/")
}
