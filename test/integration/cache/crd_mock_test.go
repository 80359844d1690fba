// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// jsonMock is an HTTP transport that serves CRDs like a simple mock server: always as JSON, and
// without streamed lists.
type jsonMock struct {
	next             http.RoundTripper
	requiresAccept   bool // it refuses a request whose Accept header does not name JSON
	omitsContentType bool
}

func (m jsonMock) RoundTrip(req *http.Request) (*http.Response, error) {
	if !strings.HasSuffix(req.URL.Path, "/customresourcedefinitions") {
		return m.next.RoundTrip(req)
	}
	if req.URL.Query().Has("sendInitialEvents") {
		return &http.Response{StatusCode: http.StatusBadRequest, Body: http.NoBody}, nil
	}
	if m.requiresAccept && !strings.Contains(req.Header.Get("Accept"), runtime.ContentTypeJSON) {
		return &http.Response{StatusCode: http.StatusNotAcceptable, Body: http.NoBody}, nil
	}

	req = req.Clone(req.Context())
	req.Header.Set("Accept", runtime.ContentTypeJSON)
	resp, err := m.next.RoundTrip(req)
	if err == nil && m.omitsContentType {
		resp.Header.Del("Content-Type")
	}
	return resp, err
}

// The cache prefers protobuf for CRDs, but it can also list and watch them on a mock server that
// speaks only JSON, as controller-runtime can.
func TestCRDsFromAMockThatSpeaksOnlyJSON(t *testing.T) {
	for name, mock := range map[string]jsonMock{
		"requires JSON in Accept": {requiresAccept: true},
		"omits Content-Type":      {omitsContentType: true},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := rest.CopyConfig(config)
			cfg.Wrap(func(next http.RoundTripper) http.RoundTripper {
				wrapper := mock
				wrapper.next = next
				return wrapper
			})
			c := start(t, cfg)
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()

			var listed crd
			must(t, c.GetClient().Get(ctx, client.ObjectKey{Name: "widgets.example.com"}, &listed))
			expect.Equal(t, "spec.group of a listed CRD", listed.Spec.Group, "example.com")

			kind := uniqueKind()
			watched := definition(strings.ToLower(kind)+"s", kind)
			must(t, live.Create(ctx, watched))
			waitUntilEstablished(t, c.GetClient(), watched.Name)
		})
	}
}
