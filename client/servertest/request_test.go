// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client/servertest"
)

const widgets = "/apis/example.com/v1/namespaces/a/widgets"

var errBroken = errors.New("broken")

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

func text(v any) string {
	data, err := json.Marshal(v)
	must(err)
	return string(data)
}

// fromYAML decodes a YAML flow mapping without its braces.
func fromYAML(content string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	must(yaml.Unmarshal([]byte("{"+content+"}"), &u.Object))
	return u
}

// widget returns a Widget, by default in the namespace a.
func widget(name, content string) *unstructured.Unstructured {
	u := fromYAML("apiVersion: example.com/v1, kind: Widget, " + content)
	u.SetNamespace(cmp.Or(u.GetNamespace(), "a"))
	u.SetName(name)
	return u
}

// newRequest returns the request for a line with a method, a path, and optionally the subtype of its content.
func newRequest(ctx context.Context, line string, body io.Reader) *http.Request {
	words := strings.Fields(line + " json")
	req, err := http.NewRequestWithContext(ctx, words[0], words[1], body)
	must(err)
	req.Header.Set("Content-Type", "application/"+words[2])
	return req
}

// send returns the status code and the body of the response. For a watch, that is its first event.
func send(t *testing.T, s *servertest.Server, line, body string) (int, *unstructured.Unstructured) {
	t.Helper()
	res, err := s.RoundTrip(newRequest(t.Context(), line, strings.NewReader(body)))
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	u := &unstructured.Unstructured{}
	must(json.NewDecoder(res.Body).Decode(&u.Object))
	must(res.Body.Close())
	return res.StatusCode, u
}

func TestRequestsAreRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := servertest.New()
		s.Put(widget("x", ""))
		for i, test := range []struct{ line, parts, text string }{
			{"GET /api/v1", "|||||", "GET /api/v1"},
			{"GET /apis/apps/v1", "|||||", "GET /apis/apps/v1"},
			{"GET /openapi/v3/apis/apps/v1", "|||||", "GET /openapi/v3/apis/apps/v1"},
			{"GET /apis/apps/v1/deployments?watch=false", "apps|v1|deployments|||", "LIST deployments"},
			{"GET " + widgets + "?watch=1", "example.com|v1|widgets|a||", "WATCH widgets a"},
			{"PUT " + widgets + "/x/status", "example.com|v1|widgets|a|x|status", "PUT widgets a x status"},
			{"GET /api/v1/namespaces/a", "|v1|namespaces||a|", "GET namespaces a"},
			{"PUT /api/v1/namespaces/a/status", "|v1|namespaces||a|status", "PUT namespaces a status"},
			{"PUT /api/v1/namespaces/a/finalize", "|v1|namespaces||a|finalize", "PUT namespaces a finalize"},
			{"GET /api/v1/nodes/a/proxy", "|v1|nodes||a|proxy", "GET nodes a proxy"},
		} {
			time.Sleep(time.Second)
			send(t, s, test.line, "body")
			r := s.Requests()[i]
			equal(t, test.line, strings.Join([]string{r.Group, r.Version, r.Resource, r.Namespace, r.Name, r.SubResource}, "|"), test.parts)
			equal(t, test.line, r.String(), test.text)
			equal(t, test.line, fmt.Sprintf("%s, %s ago", r.Body, time.Since(r.At)), "body, 0s ago")
		}
		clear(s.Requests()) // a copy
		equal(t, "counts", [3]int{s.Count(""), s.Count("PUT namespaces"), s.Count("namespaces")}, [3]int{10, 2, 0})
		s.Forget()
		equal(t, "after Forget", s.Count(""), 0)
	})
}

func TestUnreadableRequestsFail(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for says, req := range map[string]*http.Request{
		"canceled":         newRequest(canceled, "GET "+widgets, nil),
		"broken":           newRequest(t.Context(), "POST "+widgets, iotest.ErrReader(errBroken)),
		"unable to parse":  newRequest(t.Context(), "GET "+widgets+"?labelSelector=a+in", nil),
		"invalid selector": newRequest(t.Context(), "GET "+widgets+"?fieldSelector=a", nil),
	} {
		_, err := servertest.New().RoundTrip(req)
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}

func TestOnlyAnAPIErrorOfAHookBecomesAResponse(t *testing.T) {
	s, failure := servertest.New(), errBroken
	s.Intercept(func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) { return nil, failure })
	req := newRequest(t.Context(), "GET "+widgets, nil)
	_, err := s.HTTPClient().Do(req)
	equal(t, "connection error", errors.Unwrap(err), errBroken)

	failure = fmt.Errorf("wrapped: %w", servertest.Failure(410, "Gone", "why"))
	res, err := s.RoundTrip(req)
	must(err)
	var wire strings.Builder
	must(res.Write(&wire))
	const body = `{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","message":"why","reason":"Gone","code":410}`
	const head = "HTTP/1.1 410 Gone\r\nContent-Length: %d\r\nContent-Type: application/json\r\n\r\n"
	equal(t, "response", wire.String(), fmt.Sprintf(head, len(body))+body)
	equal(t, "its request", res.Request, req)

	s.Intercept(nil)
	code, _ := send(t, s, "GET "+widgets, "")
	equal(t, "without the hook", code, 200)
}

func TestRefuseFailsOnlyReadsOfItsResource(t *testing.T) {
	s := servertest.New()
	s.Put(widget("x", ""))
	for line, want := range map[string]int{
		"GET " + widgets: 403, "GET " + widgets + "/x": 403, "GET " + widgets + "?watch=true": 403,
		"GET /api/v1/pods": 200, "PATCH " + widgets + "/x merge-patch+json": 200,
	} {
		s.Refuse("widgets", servertest.Failure(403, "Forbidden", "no"))
		during, _ := send(t, s, line, "{}")
		s.Refuse("widgets", nil)
		after, _ := send(t, s, line, "{}")
		equal(t, line, [2]int{during, after}, [2]int{want, 200})
	}
}

func TestConfigHasNoRateLimit(t *testing.T) {
	equal(t, "QPS is negative", servertest.New().Config().QPS < 0, true)
}
