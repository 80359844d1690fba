// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/extension"
)

// server is a [servertest.Server] with prepared responses to some requests.
type server struct {
	*servertest.Server
	t         testing.TB
	mu        sync.Mutex
	responses map[string]func(*http.Request, []byte) *reply // by method and path, such as "GET /api/v1/namespaces/a/pods/p"
}

type sentRequest struct {
	method, path, query string
	header              http.Header
	body                []byte
}

type reply struct {
	code   int
	header http.Header
	body   []byte
	stream io.ReadCloser // instead of body
}

func newServer(t testing.TB) *server {
	s := &server{Server: servertest.New(), t: t, responses: map[string]func(*http.Request, []byte) *reply{}}
	s.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		s.mu.Lock()
		find := s.responses[r.HTTP.Method+" "+r.Path]
		s.mu.Unlock()
		if find == nil {
			return serve()
		}
		a := find(r.HTTP, r.Body)
		if a.stream == nil {
			a = &reply{a.code, a.header, a.body, io.NopCloser(bytes.NewReader(a.body))}
		}
		return &http.Response{StatusCode: a.code, Header: maps.Clone(a.header), Body: a.stream, ContentLength: -1}, nil
	})
	return s
}

// respond sets the response to a request.
func (s *server) respond(request string, r *reply) {
	s.responses[request] = func(*http.Request, []byte) *reply { return r }
}

// object returns a JSON response with an object.
func object(code int, obj any) *reply {
	body, err := json.Marshal(obj)
	if err != nil {
		panic(err)
	}
	return &reply{code: code, header: http.Header{"Content-Type": {"application/json"}}, body: body}
}

// protobuf returns a protobuf response with an object.
func protobuf(code int, obj runtime.Object) *reply {
	body, err := encodeProtobuf(obj, obj.GetObjectKind().GroupVersionKind())
	if err != nil {
		panic(err)
	}
	return &reply{code: code, header: http.Header{"Content-Type": {protobufType}}, body: body}
}

// failure returns an error response.
func failure(code int, reason metav1.StatusReason, message string) *reply {
	status := servertest.Failure(code, reason, message).Status()
	status.TypeMeta = metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}
	return object(code, status)
}

// takeRequests returns the requests since the last call, without discovery.
func (s *server) takeRequests() (all []sentRequest) {
	for _, r := range s.Requests() {
		if r.Resource != "" {
			all = append(all, sentRequest{r.HTTP.Method, r.Path, r.HTTP.URL.RawQuery, r.Header, r.Body})
		}
	}
	s.Forget()
	return all
}

// lastRequest returns the only request since the last call.
func (s *server) lastRequest() sentRequest {
	s.t.Helper()
	all := s.takeRequests()
	if len(all) != 1 {
		s.t.Fatalf("%d requests, want one: %v", len(all), all)
	}
	return all[0]
}

// config returns a config with the default content types and rate limits.
func (s *server) config() *rest.Config {
	return &rest.Config{Host: "https://server.test", Transport: s}
}

func (s *server) client(options Options) WithWatch {
	s.t.Helper()
	c, err := NewWithWatch(s.config(), options)
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var (
	kindOfPod   = corev1.SchemeGroupVersion.WithKind("Pod")
	keyOfPod    = ObjectKey{Namespace: "a", Name: "p"}
	everyForm   = []string{"typed", "unstructured", "metadata"}
	errInjected = errors.New("injected")
)

// rawReply returns a successful response with a body that claims to be JSON.
func rawReply(body string) *reply {
	return &reply{code: http.StatusOK, header: http.Header{"Content-Type": {jsonType}}, body: []byte(body)}
}

func unstructuredOf(t testing.TB, obj Object) *unstructured.Unstructured {
	t.Helper()
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	noError(t, err)
	return &unstructured.Unstructured{Object: content}
}

// stubCache stands in for the informer cache. It has a transform in each namespace but "a", and for unstructured objects.
type stubCache struct {
	extension.Cache
	testObserver
	objects   []Object
	doubtedAt time.Time
	skipped   int
}

func (c *stubCache) CurrentObject(kind schema.GroupVersionKind, isUnstructured bool, key ObjectKey) extension.Current {
	for _, obj := range c.objects {
		hasForm := isUnstructured == (apiutil.FormOf(obj) == apiutil.Unstructured)
		if hasForm && obj.GetObjectKind().GroupVersionKind() == kind && ObjectKeyFromObject(obj) == key {
			return extension.Current{Object: obj, DoubtedAt: c.doubtedAt, CountSkipped: func() { c.skipped++ }}
		}
	}
	return extension.Current{}
}

func (*stubCache) KeepsWhole(kind schema.GroupVersionKind, isUnstructured bool, namespace string) bool {
	return kind == kindOfPod && !isUnstructured && namespace == "a"
}
