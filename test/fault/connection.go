// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// errorMark begins the errors that faults make, and faultMark their line in a report.
const errorMark, faultMark = "fault: ", "<== the fault: "

// errProcessEnded is the error of all requests of a process that has ended.
var errProcessEnded = errors.New("the process has ended")

// connection is the transport between one process and the API server. It makes
// the faults of the plan.
type connection struct {
	next    http.RoundTripper
	process *process
	traffic *traffic
	objects *objects
}

// RoundTrip implements http.RoundTripper.
func (c *connection) RoundTrip(req *http.Request) (*http.Response, error) {
	if c.process.ctx.Err() != nil {
		return nil, errProcessEnded
	}
	about, ok := targetOf(req)
	if !ok || isIgnored(about.resource) {
		if about.resource == "leases.coordination.k8s.io" && about.verb != "read" {
			c.traffic.wroteLease(about.namespace)
		}
		return c.next.RoundTrip(req)
	}
	switch about.verb {
	case "watch":
		return c.watch(withJSONAnswer(req), about.resource)
	case "read":
		defer c.traffic.read()()
		return c.next.RoundTrip(req)
	}
	request, fault := c.traffic.begin(req.Context(), about, c.process.number, isLocked(req))
	res, answer, err := c.write(withJSONAnswer(req), about, fault)
	if err != nil {
		c.traffic.end(request, 0, answer+err.Error(), nil)
		return nil, err
	}
	body, err := io.ReadAll(res.Body)
	_ = res.Body.Close()
	if err != nil {
		c.traffic.end(request, 0, err.Error(), nil)
		return nil, err
	}
	res.Body = io.NopCloser(bytes.NewReader(body))
	c.traffic.end(request, res.StatusCode, answer+fmt.Sprint(res.StatusCode), body)
	return res, nil
}

// isLocked reports whether a write can depend on the version of its object.
func isLocked(req *http.Request) bool {
	if req.Method != http.MethodPatch || req.GetBody == nil {
		return req.Method != http.MethodPost
	}
	body, err := req.GetBody()
	if err != nil {
		return true
	}
	patch, err := io.ReadAll(body)
	return errors.Join(err, body.Close()) != nil || bytes.Contains(patch, []byte("resourceVersion"))
}

// withJSONAnswer returns the request with an Accept header that does not allow
// protobuf, so that answers can be read here.
func withJSONAnswer(req *http.Request) *http.Request {
	var kept []string
	for part := range strings.SplitSeq(req.Header.Get("Accept"), ",") {
		if strings.HasPrefix(strings.TrimSpace(part), "application/json") {
			kept = append(kept, part)
		}
	}
	if len(kept) == 0 {
		kept = []string{"application/json"}
	}
	req = req.Clone(req.Context())
	req.Header.Set("Accept", strings.Join(kept, ","))
	return req
}

// write sends a write with a fault, if it has one. note is for the report.
func (c *connection) write(req *http.Request, about target, fault string) (res *http.Response, note string, err error) {
	const here = faultMark
	var status *apierrors.StatusError
	resource := schema.ParseGroupResource(about.resource)
	switch fault {
	case "":
		res, err = c.next.RoundTrip(req)
		return res, "", err
	case endsBefore:
		c.process.end()
		return nil, here + "not sent, ", errProcessEnded
	case leaderChanges:
		err = c.delay(req)
		c.process.end()
		return nil, here + "on its way, ", errors.Join(err, errProcessEnded)
	case endsAfter, timeoutStored:
		if res, err = c.next.RoundTrip(req); err != nil {
			return nil, here, err
		}
		_, _ = io.Copy(io.Discard, res.Body) // the server may have to finish it
		_ = res.Body.Close()
		note = fmt.Sprintf("%sthe server answered %d, ", here, res.StatusCode)
		if fault == endsAfter {
			c.process.end()
			return nil, note, errProcessEnded
		}
		status = apierrors.NewTimeoutError(errorMark+"the request was stored, and the answer timed out", 0)
	case timeoutUnsent:
		note, status = here+"not stored, ", apierrors.NewTimeoutError(errorMark+"the request timed out and was not stored", 0)
	case conflict:
		// A real conflict comes with an event, on which a controller may rely.
		if c.objects.touch(req.Context(), about) != nil {
			res, err = c.next.RoundTrip(req)
			return res, here + "none, because nobody else can change the object, ", err
		}
		note, status = here, apierrors.NewConflict(resource, about.name, errors.New(errorMark+"the object has been modified"))
	case tooMany:
		note, status = here, apierrors.NewTooManyRequests(errorMark+"too many requests", 0)
	default:
		note, status = here, apierrors.NewInternalError(errors.New(errorMark+"it failed"))
	}
	if req.Body != nil {
		_ = req.Body.Close()
	}
	res, err = statusResponse(req, status.ErrStatus)
	return res, note, err
}

func statusResponse(req *http.Request, status metav1.Status) (*http.Response, error) {
	status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
	body, err := json.Marshal(status)
	if err != nil {
		return nil, err
	}
	return &http.Response{
		StatusCode: int(status.Code), Status: http.StatusText(int(status.Code)), Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(bytes.NewReader(body)),
		ContentLength: int64(len(body)), Request: req,
	}, nil
}

// delay keeps a write to be sent when the next leader has done its work.
func (c *connection) delay(req *http.Request) error {
	var body []byte
	if req.Body != nil {
		var err error
		if body, err = io.ReadAll(req.Body); err != nil {
			return err
		}
		_ = req.Body.Close()
	}
	c.traffic.mu.Lock()
	defer c.traffic.mu.Unlock()
	c.traffic.late = func(ctx context.Context) error {
		again := req.Clone(ctx)
		again.Body = io.NopCloser(bytes.NewReader(body))
		res, err := c.next.RoundTrip(again)
		if err != nil {
			return err
		}
		return res.Body.Close()
	}
	return nil
}
