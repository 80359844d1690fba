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

// Transport makes the HTTP requests to a system outside the cluster places for faults. Call it in Setup, with the manager that
// Setup gets, and give the result to the client of that system. next sends the requests; nil means http.DefaultTransport.
//
// Plans know a request by its method and path. A part of the path that has a digit, other than a version, counts as an ID
// and is written as *. Answers are read
// whole, so leave the transport out of a client that streams.
func Transport(mgr manager.Manager, next http.RoundTripper) http.RoundTripper {
	if next == nil {
		next = http.DefaultTransport
	}
	return &outsideTransport{mgr, next}
}

// Call is Transport for a client that does not use HTTP. It calls do, unless the plan has a fault there. name is how plans know
// the call, such as "CreateBucket", and must be the same in each run.
//
// do must use the context that it gets, and must not change variables of the caller: a call that arrives late runs after Call has
// returned a timeout.
func Call[T any](ctx context.Context, mgr manager.Manager, name string, do func(context.Context) (T, error)) (T, error) {
	var result, none T
	c := call{name: name, late: func(ctx context.Context) { _, _ = do(ctx) }}
	c.send = func() (answer, content string, err error) {
		result, err = do(ctx)
		return "ok", "", err
	}
	status, err := c.make(ctx, mgr)
	if status != 0 {
		return none, fmt.Errorf("%s%s", errorMark, http.StatusText(status))
	}
	if isFault(err) {
		return none, err
	}
	return result, err
}

type outsideTransport struct {
	mgr  manager.Manager
	next http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t *outsideTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	sent, err := readAndClose(req.Body)
	if err != nil {
		return nil, err
	}
	var res *http.Response
	c := call{name: req.Method + " " + withoutIDs(req.URL.Path), kind: writingRequest}
	if req.Method == "" || req.Method == http.MethodGet || req.Method == http.MethodHead {
		c.kind = readingRequest
	}
	c.send = func() (answer, content string, err error) {
		var received []byte
		res, received, err = t.exchange(req.Context(), req, sent)
		if err != nil {
			return "", "", err
		}
		return fmt.Sprint(res.StatusCode), fmt.Sprintf("%s %s", sent, received), nil
	}
	unshared := req.Clone(req.Context())                                             // the caller may use req again
	c.late = func(ctx context.Context) { _, _, _ = t.exchange(ctx, unshared, sent) } // nobody waits for the answer
	status, err := c.make(req.Context(), t.mgr)
	switch {
	case err != nil:
		return nil, err
	case status != 0:
		return failureResponse(req, status), nil
	}
	return res, nil
}

// exchange sends a request with a body, and returns the answer with a copy of its body.
func (t *outsideTransport) exchange(ctx context.Context, req *http.Request, body []byte) (*http.Response, []byte, error) {
	req = req.Clone(ctx)
	req.Body = http.NoBody
	if len(body) > 0 {
		req.Body = io.NopCloser(bytes.NewReader(body))
	}
	res, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, nil, err
	}
	received, err := readAndClose(res.Body)
	if err != nil {
		return nil, nil, err
	}
	res.Body = io.NopCloser(bytes.NewReader(received))
	return res, received, nil
}

func readAndClose(body io.ReadCloser) ([]byte, error) {
	if body == nil {
		return nil, nil
	}
	content, err := io.ReadAll(body)
	return content, errors.Join(err, body.Close())
}

// failureResponse has no Retry-After, which a server need not send, and for which a client would wait in real time.
func failureResponse(req *http.Request, status int) *http.Response {
	body := fmt.Sprintf(`{"message":%q}`, errorMark+http.StatusText(status))
	return &http.Response{
		StatusCode: status, Status: fmt.Sprint(status, " ", http.StatusText(status)), Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(strings.NewReader(body)),
		ContentLength: int64(len(body)), Request: req,
	}
}

var (
	likeID      = regexp.MustCompile(`\d|^[A-Z]{16,}$`)
	likeVersion = regexp.MustCompile(`^v\d{1,2}((alpha|beta)\d*)?$`)
)

// withoutIDs replaces the parts of a path that may differ between runs.
func withoutIDs(path string) string {
	parts := strings.Split(strings.TrimPrefix(path, "/"), "/")
	for i, part := range parts {
		if likeID.MatchString(part) && !likeVersion.MatchString(part) {
			parts[i] = "*"
		}
	}
	return "/" + strings.Join(parts, "/")
}
