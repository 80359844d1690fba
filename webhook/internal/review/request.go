// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package review

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"os"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
)

// minBuffer is the initial buffer size for a body of unknown length.
const minBuffer = 4 << 10

// Refusal is the error for an invalid request.
type Refusal struct {
	// Code is the HTTP status of the response.
	Code int
	// Reason is sent to the caller.
	Reason string
}

func (r *Refusal) Error() string { return r.Reason }

func refusef(code int, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Reason: fmt.Sprintf(format, args...)}
}

// Read returns the body of a request. It first checks the headers: the content
// type must be JSON, and compressed bodies are not supported. A body of more
// than limit bytes is rejected. Read blocks until the body has arrived or the
// server's read timeout ends. The error is always a *Refusal.
func Read(w http.ResponseWriter, req *http.Request, limit int64) ([]byte, error) {
	contentType := req.Header.Get("Content-Type")
	if !isJSON(contentType) {
		return nil, refusef(http.StatusUnsupportedMediaType, "contentType=%s, expected application/json", contentType)
	}
	if coding := req.Header.Get("Content-Encoding"); coding != "" && !strings.EqualFold(coding, "identity") {
		return nil, refusef(http.StatusUnsupportedMediaType, "contentEncoding=%s, expected none", coding)
	}
	if req.Body == nil || req.Body == http.NoBody {
		return nil, refusef(http.StatusBadRequest, "request body is empty")
	}
	body, err := readAll(http.MaxBytesReader(w, req.Body, limit), min(req.ContentLength, limit))
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return nil, refusef(http.StatusRequestEntityTooLarge, "request body is larger than %d bytes", limit)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, refusef(http.StatusRequestTimeout, "request body did not come in time")
	case err != nil:
		return nil, refusef(http.StatusBadRequest, "request body cannot be read: %v", err)
	case len(body) == 0:
		return nil, refusef(http.StatusBadRequest, "request body is empty")
	}
	return body, nil
}

func isJSON(contentType string) bool {
	if contentType == "application/json" { // sent by API servers
		return true
	}
	media, _, err := mime.ParseMediaType(contentType)
	return err == nil && media == "application/json"
}

// readAll is io.ReadAll with an initial buffer for the expected length, which
// is negative if unknown. The caller of the webhook can send a wrong length, so
// the initial buffer is limited.
func readAll(r io.Reader, length int64) ([]byte, error) {
	buffer := make([]byte, 0, max(minBuffer, min(length, 1<<20)+1))
	for {
		n, err := r.Read(buffer[len(buffer):cap(buffer)])
		buffer = buffer[:len(buffer)+n]
		if err == io.EOF {
			return buffer, nil
		}
		if err != nil {
			return nil, err
		}
		if len(buffer) == cap(buffer) {
			buffer = append(buffer, 0)[:len(buffer)]
		}
	}
}

// Typed is a review with a group, version and kind.
type Typed interface{ GetObjectKind() schema.ObjectKind }

// Unmarshal decodes a review and checks its group, kind and version. If the
// review has none of them, the first version is assumed and set. The error is
// always a *Refusal.
func Unmarshal(body []byte, into Typed, group, kind string, versions ...string) error {
	if err := json.Unmarshal(body, into); err != nil {
		return refusef(http.StatusBadRequest, "couldn't decode the %s: %v", kind, err)
	}
	gvk := into.GetObjectKind().GroupVersionKind()
	if gvk.Empty() {
		into.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{Group: group, Version: versions[0], Kind: kind})
		return nil
	}
	if gvk.Group != group || gvk.Kind != kind || !slices.Contains(versions, gvk.Version) {
		apiVersion, gotKind := gvk.ToAPIVersionAndKind()
		return refusef(http.StatusBadRequest, "expected a %s of %s in version %s, got apiVersion %q and kind %q",
			kind, group, strings.Join(versions, " or "), apiVersion, gotKind)
	}
	return nil
}
