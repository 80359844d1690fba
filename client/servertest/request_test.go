// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

var errInjected = errors.New("injected")

// pathParts has the fields of a servertest.Request that come from the URL's path.
type pathParts struct{ group, version, resource, namespace, name, subresource string }

var recordedRequestCases = []struct {
	method, path string
	wantString   string
	wantParts    pathParts
}{
	// Discovery and OpenAPI paths name no resource.
	{method: "GET", path: "/api/v1", wantString: "GET /api/v1"},
	{method: "GET", path: "/apis/apps/v1", wantString: "GET /apis/apps/v1"},
	{method: "GET", path: "/openapi/v3/apis/apps/v1", wantString: "GET /openapi/v3/apis/apps/v1"},

	// A GET of a collection is a list or a watch.
	{
		method: "GET", path: "/apis/apps/v1/deployments?watch=false", wantString: "LIST deployments",
		wantParts: pathParts{group: "apps", version: "v1", resource: "deployments"},
	},
	{
		method: "GET", path: widgetsPath + "?watch=1", wantString: "WATCH widgets a",
		wantParts: pathParts{group: "example.com", version: "v1", resource: "widgets", namespace: "a"},
	},

	// Subresources of a namespaced and of a cluster-scoped object.
	{
		method: "PUT", path: widgetsPath + "/x/status", wantString: "PUT widgets a x status",
		wantParts: pathParts{
			group: "example.com", version: "v1", resource: "widgets", namespace: "a", name: "x", subresource: "status",
		},
	},
	{
		method: "GET", path: "/api/v1/nodes/a/proxy", wantString: "GET nodes a proxy",
		wantParts: pathParts{version: "v1", resource: "nodes", name: "a", subresource: "proxy"},
	},

	// These paths address the Namespace object itself, not a resource in it.
	{
		method: "GET", path: "/api/v1/namespaces/a", wantString: "GET namespaces a",
		wantParts: pathParts{version: "v1", resource: "namespaces", name: "a"},
	},
	{
		method: "PUT", path: "/api/v1/namespaces/a/status", wantString: "PUT namespaces a status",
		wantParts: pathParts{version: "v1", resource: "namespaces", name: "a", subresource: "status"},
	},
	{
		method: "PUT", path: "/api/v1/namespaces/a/finalize", wantString: "PUT namespaces a finalize",
		wantParts: pathParts{version: "v1", resource: "namespaces", name: "a", subresource: "finalize"},
	},
}

// The server records every request with its parsed path, body and time, until Forget is called.
func TestRequestsAreRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		server.Put(newWidget("x")) // send waits for the first event of a watch
		for i, tc := range recordedRequestCases {
			time.Sleep(time.Second) // gives each request its own time

			send(t, server, request{method: tc.method, path: tc.path, body: "body"})

			got := server.Requests()[i]
			gotParts := pathParts{got.Group, got.Version, got.Resource, got.Namespace, got.Name, got.SubResource}
			expect.Equal(t, tc.path+": parts", gotParts, tc.wantParts)
			expect.Equal(t, tc.path+": String", got.String(), tc.wantString)
			expect.Equal(t, tc.path+": Body", string(got.Body), "body")
			expect.Equal(t, tc.path+": At", got.At, time.Now())
		}

		clear(server.Requests()) // must have no effect, because the slice is a copy
		expect.Equal(t, "Count of all", server.Count(""), len(recordedRequestCases))
		expect.Equal(t, "Count of a prefix", server.Count("PUT namespaces"), 2)
		expect.Equal(t, "Count of a word that is not a prefix", server.Count("namespaces"), 0)

		server.Forget()
		expect.Equal(t, "Count after Forget", server.Count(""), 0)
	})
}

// A request that the server cannot read gets a transport error instead of a response.
func TestUnreadableRequestsFail(t *testing.T) {
	cancelledCtx, cancel := context.WithCancel(t.Context())
	cancel()
	tests := map[string]struct {
		req     *http.Request
		wantErr string
	}{
		"cancelled context": {req: newRequest(cancelledCtx, "GET", widgetsPath, nil), wantErr: "canceled"},
		"failing body": {
			req:     newRequest(t.Context(), "POST", widgetsPath, iotest.ErrReader(errInjected)),
			wantErr: errInjected.Error(),
		},
		"invalid label selector": {
			req:     newRequest(t.Context(), "GET", widgetsPath+"?labelSelector=a+in", nil),
			wantErr: "unable to parse",
		},
		"invalid field selector": {
			req:     newRequest(t.Context(), "GET", widgetsPath+"?fieldSelector=a", nil),
			wantErr: "invalid selector",
		},
	}
	for name, tc := range tests {
		_, err := servertest.New().RoundTrip(tc.req)

		expect.Contains(t, name+": error", fmt.Sprint(err), tc.wantErr)
	}
}

func hookReturning(err error) servertest.Hook {
	return func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) {
		return nil, err
	}
}

func TestOnlyAnAPIErrorOfAHookBecomesAResponse(t *testing.T) {
	const wantHead = "HTTP/1.1 410 Gone\r\nContent-Length: %d\r\nContent-Type: application/json\r\n\r\n"
	const wantBody = `{"kind":"Status","apiVersion":"v1","metadata":{},` +
		`"status":"Failure","message":"why","reason":"Gone","code":410}`
	server := servertest.New()
	req := newRequest(t.Context(), "GET", widgetsPath, nil)

	// An ordinary error is a transport error, which http.Client wraps once.
	server.Intercept(hookReturning(errInjected))
	_, err := server.HTTPClient().Do(req)
	if errors.Unwrap(err) != errInjected {
		t.Errorf("got error %v, want one that directly wraps %v", err, errInjected)
	}

	// An API error, even a wrapped one, becomes a complete HTTP response.
	apiErr := servertest.Failure(http.StatusGone, "Gone", "why")
	server.Intercept(hookReturning(fmt.Errorf("wrapped: %w", apiErr)))
	res, err := server.RoundTrip(req)
	must(err)
	var wire strings.Builder
	must(res.Write(&wire))
	expect.Equal(t, "response", wire.String(), fmt.Sprintf(wantHead, len(wantBody))+wantBody)
	expect.Equal(t, "the response points to its request", res.Request == req, true)

	server.Intercept(nil)
	code, _ := get(t, server, widgetsPath)
	expect.Equal(t, "status after removing the hook", code, http.StatusOK)
}

// Refuse affects neither writes nor other resources, and a nil error ends it.
func TestRefuseFailsOnlyReadsOfItsResource(t *testing.T) {
	server := servertest.New()
	server.Put(newWidget("x"))
	patch := request{method: "PATCH", path: widgetsPath + "/x", contentType: mergePatch, body: "{}"}
	tests := map[string]struct {
		req      request
		wantCode int
	}{
		"list":         {req: request{method: "GET", path: widgetsPath}, wantCode: 403},
		"get":          {req: request{method: "GET", path: widgetsPath + "/x"}, wantCode: 403},
		"watch":        {req: request{method: "GET", path: widgetsPath + "?watch=true"}, wantCode: 403},
		"list of Pods": {req: request{method: "GET", path: "/api/v1/pods"}, wantCode: 200},
		"patch":        {req: patch, wantCode: 200},
	}
	for name, tc := range tests {
		server.Refuse("widgets", servertest.Failure(403, "Forbidden", "no"))
		code, _ := send(t, server, tc.req)
		expect.Equal(t, name+" while Widgets are refused", code, tc.wantCode)

		server.Refuse("widgets", nil)
		code, _ = send(t, server, tc.req)
		expect.Equal(t, name+" afterwards", code, 200)
	}
}

func TestConfigHasNoRateLimit(t *testing.T) {
	if qps := servertest.New().Config().QPS; qps >= 0 {
		t.Errorf("QPS = %v, want a negative value, which disables client-go's rate limiter", qps)
	}
}
