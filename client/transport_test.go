// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/metrics"
	"k8s.io/client-go/util/flowcontrol"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
)

const podPath = "/api/v1/namespaces/a/pods/p"

func retryReply(code int, seconds string) *reply {
	r := failure(code, metav1.StatusReasonTooManyRequests, "slow down")
	r.header.Set("Retry-After", seconds)
	return r
}

// respondInOrder sets the responses to repeated requests. The last one repeats.
func (s *server) respondInOrder(request string, replies ...*reply) {
	s.responses[request] = func(*http.Request, []byte) *reply {
		s.mu.Lock()
		defer s.mu.Unlock()
		r := replies[0]
		if len(replies) > 1 {
			replies = replies[1:]
		}
		return r
	}
}

// Requests, including writes, are retried after a Retry-After header. After the last attempt, the server's error is returned.
func TestRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		c := s.client(Options{})
		s.respondInOrder("PUT "+podPath, retryReply(429, "2"), retryReply(503, "1"), protobuf(200, pod("p")))
		start, obj := time.Now(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}}
		if err := c.Update(t.Context(), obj); err != nil || obj.ResourceVersion != "7" {
			t.Fatalf("%v, %v", obj, err)
		}
		if took := time.Since(start); took != 3*time.Second || len(s.takeRequests()) != 3 {
			t.Errorf("took %v", took)
		}
		s.respondInOrder("GET "+podPath, retryReply(429, "1"))
		err := c.Get(t.Context(), ObjectKeyFromObject(obj), obj)
		if !apierrors.IsTooManyRequests(err) || len(s.takeRequests()) != 11 {
			t.Errorf("got %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		err = c.Get(ctx, ObjectKeyFromObject(obj), obj)
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), `get Pod "a/p"`) {
			t.Errorf("got %v", err)
		}
		s.takeRequests()
		s.respondInOrder("GET "+podPath, failure(500, metav1.StatusReasonInternalError, "broken"))
		if err := c.Get(t.Context(), ObjectKeyFromObject(obj), obj); !apierrors.IsInternalError(err) || len(s.takeRequests()) != 1 {
			t.Errorf("a 500 without Retry-After is not sent again: %v", err)
		}
	})
}

// The observer learns whether a failed write may have happened.
func TestOutcomes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost := &net.OpError{Op: "read", Err: syscall.ECONNRESET}
		refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		for name, test := range map[string]struct {
			replies       []*reply
			err           error
			sent, unknown bool
		}{
			"conflict":               {[]*reply{failure(409, metav1.StatusReasonConflict, "x")}, nil, true, false},
			"internal error":         {[]*reply{failure(500, metav1.StatusReasonInternalError, "x")}, nil, true, true},
			"conflict after a 503":   {[]*reply{retryReply(503, "1"), failure(409, metav1.StatusReasonConflict, "x")}, nil, true, true},
			"conflict after a 429":   {[]*reply{retryReply(429, "1"), failure(409, metav1.StatusReasonConflict, "x")}, nil, true, false},
			"success after a 503":    {[]*reply{retryReply(503, "1"), protobuf(200, pod("p"))}, nil, true, false},
			"connection lost":        {nil, lost, true, true},
			"connection refused":     {nil, refused, false, false},
			"error of a proxy":       {[]*reply{{code: 502, header: http.Header{"Content-Type": {"text/html"}}, body: []byte("<bad gateway>")}}, nil, true, true},
			"no permission":          {[]*reply{failure(403, metav1.StatusReasonForbidden, "x")}, nil, true, false},
			"success as a Status":    {[]*reply{object(200, &metav1.Status{TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}, Status: "Success"})}, nil, true, false},
			"success with an object": {[]*reply{object(200, pod("p"))}, nil, true, false},
			"not found":              {[]*reply{failure(404, metav1.StatusReasonNotFound, "x")}, nil, true, false},
			"invalid":                {[]*reply{failure(422, metav1.StatusReasonInvalid, "x")}, nil, true, false},
			"wrong media type":       {[]*reply{textReply(415)}, nil, true, false},
			"request timeout":        {[]*reply{textReply(408)}, nil, true, true},
			"success cut off":        {[]*reply{{code: 200, header: http.Header{}, stream: io.NopCloser(brokenReader{})}}, nil, true, true},
			"redirect":               {[]*reply{{code: 304, header: http.Header{}}}, nil, true, false},
		} {
			s, o := newServer(t), &testObserver{}
			s.respondInOrder("PUT "+podPath, test.replies...)
			config := s.config()
			config.Wrap(func(rt http.RoundTripper) http.RoundTripper {
				return roundTripper(func(r *http.Request) (*http.Response, error) {
					if test.err != nil && r.Method == http.MethodPut {
						return nil, test.err
					}
					return rt.RoundTrip(r)
				})
			})
			c, err := New(config, o.observed())
			if err != nil {
				t.Fatal(err)
			}
			err = c.Update(t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}})
			if len(o.outcomes) != 1 {
				t.Fatalf("%s: %d outcomes", name, len(o.outcomes))
			}
			if o := o.outcomes[0]; o.Sent != test.sent || o.Unknown != test.unknown || (o.Err != nil) != (err != nil) {
				t.Errorf("%s: %+v, caller gets %v", name, o, err)
			}
		}
	})
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// After a broken connection, reads are retried and writes are not.
func TestBrokenConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.respond("GET "+podPath, protobuf(200, pod("p")))
		var mu sync.Mutex
		broken := map[string]int{"GET": 2, "PUT": 1}
		config := s.config()
		config.Wrap(func(rt http.RoundTripper) http.RoundTripper {
			return roundTripper(func(r *http.Request) (*http.Response, error) {
				mu.Lock()
				defer mu.Unlock()
				if strings.HasSuffix(r.URL.Path, "/p") && broken[r.Method] > 0 {
					broken[r.Method]--
					return nil, &net.OpError{Op: "read", Err: syscall.ECONNRESET}
				}
				return rt.RoundTrip(r)
			})
		})
		c, err := New(config, Options{})
		if err != nil {
			t.Fatal(err)
		}
		obj := &corev1.Pod{}
		if err := c.Get(t.Context(), ObjectKey{Namespace: "a", Name: "p"}, obj); err != nil {
			t.Errorf("get: %v", err)
		}
		if err := c.Update(t.Context(), obj); !errors.Is(err, syscall.ECONNRESET) || !strings.Contains(err.Error(), `update Pod "a/p"`) {
			t.Errorf("update: %v", err)
		}
	})
}

// A truncated response is an error.
func TestTruncatedAnswer(t *testing.T) {
	s := newServer(t)
	whole := protobuf(200, pod("p"))
	s.respond("GET "+podPath, &reply{code: 200, header: whole.header, stream: io.NopCloser(io.MultiReader(strings.NewReader(string(whole.body[:20])), brokenReader{}))})
	err := s.client(Options{}).Get(t.Context(), ObjectKey{Namespace: "a", Name: "p"}, &corev1.Pod{})
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v", err)
	}
	for _, body := range []string{"k8s\x00\x0a", "k8s\x00\x0a\xff\x01", "k8s\x00\x12\x05ab", "{\"kind\":", "k8s\x00\x12\x03abc"} {
		s.respond("GET "+podPath, &reply{code: 200, header: whole.header, body: []byte(body)})
		if err := s.client(Options{}).Get(t.Context(), ObjectKey{Namespace: "a", Name: "p"}, &corev1.Pod{}); err == nil {
			t.Errorf("%q was decoded without an error", body)
		}
	}
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

func TestUnreachableServer(t *testing.T) {
	var dials atomic.Int64
	config := &rest.Config{Host: "https://server.test", Dial: func(context.Context, string, string) (net.Conn, error) {
		dials.Add(1)
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}}
	c, err := New(config, Options{})
	if err != nil {
		t.Fatal(err)
	}
	err = c.Get(t.Context(), ObjectKey{Namespace: "a", Name: "p"}, &corev1.Pod{})
	if !errors.Is(err, syscall.ECONNREFUSED) || !strings.Contains(err.Error(), `get Pod "a/p"`) || dials.Load() == 0 {
		t.Errorf("got %v", err)
	}
}

func TestContexts(t *testing.T) {
	s := newServer(t)
	c := s.client(Options{})
	reason := errors.New("leadership lost")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(reason)
	err := c.Create(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}})
	if !errors.Is(err, reason) || len(s.takeRequests()) != 0 {
		t.Errorf("got %v", err)
	}
	// Cancelled while waiting for the response: the error wraps both the cause and context.Canceled.
	s.respond("GET /api/v1/nodes/n", &reply{code: 200})
	config := s.config()
	config.Wrap(func(rt http.RoundTripper) http.RoundTripper {
		return roundTripper(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path == "/api/v1/nodes/n" {
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			return rt.RoundTrip(r)
		})
	})
	if c, err = NewWithWatch(config, Options{}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel = context.WithCancelCause(httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{}))
	time.AfterFunc(time.Millisecond, func() { cancel(reason) })
	if err := c.Get(ctx, ObjectKey{Name: "n"}, &corev1.Node{}); !errors.Is(err, reason) || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// An error from waiting for the rate limiter wraps the context's cause too.
func TestContextEndsWhileThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		config := s.config()
		config.RateLimiter = flowcontrol.NewTokenBucketRateLimiter(0.01, 1)
		c, err := New(config, Options{Mapper: s.client(Options{}).RESTMapper()})
		if err != nil {
			t.Fatal(err)
		}
		reason := errors.New("leadership lost")
		ctx, cancel := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Second, func() { cancel(reason) })
		for err == nil { // the first request need not wait
			err = c.Get(ctx, ObjectKey{Namespace: "a", Name: "p"}, &corev1.Pod{})
			if apierrors.IsNotFound(err) {
				err = nil
			}
		}
		if !errors.Is(err, reason) || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
	})
}

// Each resource has the config's rate limit, even if the server does not serve it.
func TestLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, test := range map[string]struct {
			config rest.Config
			reply  *reply
			want   time.Duration
		}{
			"default":      {rest.Config{}, protobuf(200, pod("p")), time.Second},
			"switched off": {rest.Config{QPS: -1}, protobuf(200, pod("p")), 0},
			"figures":      {rest.Config{QPS: 1, Burst: 5}, protobuf(200, pod("p")), 10 * time.Second},
			"not served":   {rest.Config{QPS: 1, Burst: 5}, textReply(404), 10 * time.Second},
			"own":          {rest.Config{QPS: 1, RateLimiter: flowcontrol.NewTokenBucketRateLimiter(2, 1)}, protobuf(200, pod("p")), 7 * time.Second},
		} {
			s := newServer(t)
			s.respond("GET "+podPath, test.reply)
			test.config.Host, test.config.Transport = s.config().Host, s
			c, err := New(&test.config, Options{Mapper: s.client(Options{}).RESTMapper()})
			if err != nil {
				t.Fatal(err)
			}
			start := time.Now()
			for range 15 {
				if err := c.Get(t.Context(), ObjectKey{Namespace: "a", Name: "p"}, &corev1.Pod{}); IgnoreNotFound(err) != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(start).Round(time.Millisecond); took != test.want {
				t.Errorf("%s: 15 requests took %v, want %v", name, took, test.want)
			}
		}
	})
}

func textReply(code int) *reply {
	return &reply{code: code, header: http.Header{"Content-Type": {"text/plain"}}, body: []byte(http.StatusText(code))}
}

// The config's timeout covers all attempts and the waits between them.
func TestTimeoutCoversRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for code, unknown := range map[int]bool{429: false, 503: true} {
			s, o := newServer(t), &testObserver{}
			s.respond("PUT "+podPath, retryReply(code, "8"))
			config := s.config()
			config.Timeout, config.QPS = 2*time.Second, -1
			c, err := New(config, o.observed())
			if err != nil {
				t.Fatal(err)
			}
			start := time.Now()
			err = c.Update(t.Context(), pod("p"))
			if took := time.Since(start); took != config.Timeout || !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("%d: %v after %v", code, err, took)
			}
			if got, query := o.outcomes[0], s.lastRequest().query; !got.Sent || got.Unknown != unknown || query != "timeout=2s" {
				t.Errorf("%d: %+v with the query %q", code, got, query)
			}
		}
	})
}

// A write may have happened even if its last attempt did not reach the server.
func TestServerStopsBetweenAttempts(t *testing.T) {
	s, o := newServer(t), &testObserver{}
	s.respond("PUT "+podPath, retryReply(504, "0"))
	config, stopped := s.config(), false
	config.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
		if r.Method == http.MethodPut {
			if stopped {
				return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}
			stopped = true
		}
		return s.RoundTrip(r)
	})
	c, err := New(config, o.observed())
	if err != nil {
		t.Fatal(err)
	}
	err = c.Update(t.Context(), pod("p"))
	if got := o.outcomes[0]; !errors.Is(err, syscall.ECONNREFUSED) || !got.Sent || !got.Unknown || got.StatusCode != 0 {
		t.Errorf("%v, %+v", err, got)
	}
}

// Behind a gateway, the host has a path.
func TestHostWithPath(t *testing.T) {
	s := newServer(t)
	c, err := NewWithWatch(&rest.Config{Host: "https://server.test/clusters/one", Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
		r = r.Clone(r.Context())
		var found bool
		if r.URL.Path, found = strings.CutPrefix(r.URL.Path, "/clusters/one"); !found {
			t.Errorf("sent %s", r.URL)
		}
		return s.RoundTrip(r)
	})}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, form := range []string{"typed", "unstructured", "metadata"} {
		list := listInForm(form, corev1.SchemeGroupVersion.WithKind("Pod"))
		if err := c.List(t.Context(), list); err != nil {
			t.Fatal(err)
		}
		events, err := c.Watch(t.Context(), list)
		if err != nil {
			t.Fatal(err)
		}
		events.Stop()
	}
}

// A stray 404 does not make a kind depend on discovery.
func TestKindSurvivesFailedDiscovery(t *testing.T) {
	s := newServer(t)
	c, obj := s.client(Options{}), pod("p")
	s.respondInOrder("GET "+podPath, textReply(404), protobuf(200, obj))
	if err := c.Get(t.Context(), ObjectKeyFromObject(obj), obj); !apierrors.IsNotFound(err) {
		t.Fatal(err)
	}
	for _, path := range []string{"/api", "/api/v1", "/apis"} {
		s.respond("GET "+path, textReply(503))
	}
	if err := c.Get(t.Context(), ObjectKeyFromObject(obj), obj); err != nil {
		t.Error(err)
	}
}

// The objects of a removed kind stay NotFound, so that a finalizer that deletes them ends.
func TestRemovedKind(t *testing.T) {
	s := newServer(t)
	c, obj := s.client(Options{}), inForm(t, "unstructured", widgetKind)
	if err := c.Create(t.Context(), obj); err != nil {
		t.Fatal(err)
	}
	s.Uninstall("widgets")
	for i := range 3 {
		if err := c.Delete(t.Context(), obj); !apierrors.IsNotFound(err) || meta.IsNoMatchError(err) != (i > 0) {
			t.Errorf("call %d: %v", i, err)
		}
	}
}

type warningRecorder struct{ texts []string }

func (w *warningRecorder) HandleWarningHeader(_ int, _ string, text string) {
	w.texts = append(w.texts, text)
}

func TestWarnings(t *testing.T) {
	s := newServer(t)
	r := protobuf(200, pod("p"))
	r.header.Set("Warning", `299 - "this version is deprecated"`)
	s.respond("GET "+podPath, r)
	config, recorder := s.config(), &warningRecorder{}
	config.WarningHandler = recorder
	c, err := New(config, Options{})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := c.Get(t.Context(), ObjectKey{Namespace: "a", Name: "p"}, &corev1.Pod{}); err != nil {
			t.Fatal(err)
		}
	}
	if len(recorder.texts) != 2 || recorder.texts[0] != "this version is deprecated" {
		t.Errorf("got %q", recorder.texts)
	}
}

// counts implements client-go's metrics.ResultMetric.
type counts struct {
	mu   sync.Mutex
	seen []string
}

func (c *counts) Increment(_ context.Context, code, method, host string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = append(c.seen, code+" "+method+" "+host)
}

func TestMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before, c := metrics.RequestResult, &counts{}
		metrics.RequestResult = c
		defer func() { metrics.RequestResult = before }()
		s := newServer(t)
		s.respondInOrder("PUT "+podPath, retryReply(429, "1"), protobuf(200, pod("p")))
		config := s.config()
		mapper, err := apiutil.NewDynamicRESTMapper(config, &http.Client{Transport: s})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := mapper.RESTMapping(schema.GroupKind{Kind: "Pod"}, "v1"); err != nil {
			t.Fatal(err)
		}
		c.seen = nil
		if err := s.client(Options{Mapper: mapper}).Update(t.Context(), pod("p")); err != nil {
			t.Fatal(err)
		}
		if want := []string{"429 PUT server.test", "200 PUT server.test"}; !slices.Equal(c.seen, want) {
			t.Errorf("counted %q, want %q", c.seen, want)
		}
	})
}

// Without a warning handler in the config, warnings go to the context's logger or, if there is none, to Options.Log.
func TestWarningsAreLogged(t *testing.T) {
	s := newServer(t)
	r := protobuf(200, pod("p"))
	r.header.Set("Warning", `299 - "this version is deprecated"`)
	s.respond("GET "+podPath, r)
	var own, ofCall []string
	logger := func(lines *[]string) logr.Logger {
		return funcr.New(func(_, args string) { *lines = append(*lines, args) }, funcr.Options{})
	}
	c := s.client(Options{Log: logger(&own)})
	for _, ctx := range []context.Context{t.Context(), logr.NewContext(t.Context(), logger(&ofCall))} {
		if err := c.Get(ctx, ObjectKey{Namespace: "a", Name: "p"}, &corev1.Pod{}); err != nil {
			t.Fatal(err)
		}
	}
	for name, lines := range map[string][]string{"options": own, "context": ofCall} {
		if len(lines) != 1 || !strings.Contains(lines[0], "this version is deprecated") {
			t.Errorf("logged to the logger of the %s: %q", name, lines)
		}
	}
}

func TestUserAgentIsSentAndTheConfigStays(t *testing.T) {
	for given, want := range map[string]string{"": rest.DefaultKubernetesUserAgent(), "mine": "mine"} {
		s := newServer(t)
		config := s.config()
		config.UserAgent = given
		before := *config
		c, err := New(config, Options{})
		noError(t, err)
		noError(t, c.List(t.Context(), &corev1.PodList{}))
		got := s.lastRequest().header.Get("User-Agent")
		if got != want || !reflect.DeepEqual(*config, before) {
			t.Errorf("sent %q, want %q; the config has become %v", got, want, config)
		}
	}
}

func TestWarningHandlerWithContextComesFirst(t *testing.T) {
	s, answer, first, second := newServer(t), object(200, pod("p")), &warningRecorder{}, &warningRecorder{}
	answer.header.Set("Warning", `299 - "old"`)
	s.respond("GET "+podPath, answer)
	config := s.config()
	config.WarningHandlerWithContext, config.WarningHandler = warningHandlerAdapter{first}, second
	c, err := New(config, Options{})
	noError(t, err)
	noError(t, c.Get(t.Context(), keyOfPod, &corev1.Pod{}))
	if !slices.Equal(first.texts, []string{"old"}) || second.texts != nil {
		t.Errorf("the handler with a context got %q, the other %q", first.texts, second.texts)
	}
}

func TestSimpleHTTPClientsWorkAndStay(t *testing.T) {
	refuse := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnsupportedMediaType) }
	local := httptest.NewServer(http.HandlerFunc(refuse))
	defer local.Close()
	withoutRequest := roundTripper(func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusUnsupportedMediaType, Body: http.NoBody}, nil
	})
	for _, transport := range []http.RoundTripper{nil, &withoutRequest} {
		own := &http.Client{Transport: transport}
		c, err := New(&rest.Config{Host: local.URL, Timeout: time.Hour}, Options{HTTPClient: own, Mapper: newServer(t).Mapper()})
		noError(t, err)
		err = c.Update(t.Context(), pod("p"))
		if !apierrors.IsUnsupportedMediaType(err) || own.Transport != transport || own.Timeout != 0 {
			t.Errorf("got %v, and the HTTP client has become %+v", err, own)
		}
	}
}

func TestWarningsGoToTheRootLoggerByDefault(t *testing.T) {
	original, logged := log.Log, ""
	t.Cleanup(func() { log.Log = original })
	log.Log = funcr.New(func(_, line string) { logged += line }, funcr.Options{})
	s, answer := newServer(t), object(200, pod("p"))
	answer.header.Set("Warning", `299 - "deprecated"`)
	s.respond("GET "+podPath, answer)
	noError(t, s.client(Options{}).Get(t.Context(), keyOfPod, &corev1.Pod{}))
	if !strings.Contains(logged, "deprecated") {
		t.Errorf("logged %q", logged)
	}
}

func TestAnswerCountsAlthoughTheContextHasJustEnded(t *testing.T) {
	for code, want := range map[int]error{http.StatusOK: nil, http.StatusConflict: &apierrors.StatusError{}} {
		ctx, cancel := context.WithCancel(t.Context())
		s := newServer(t)
		config := s.config()
		config.Transport = roundTripper(func(*http.Request) (*http.Response, error) {
			cancel()
			return servertest.Reply(code, pod("p")), nil
		})
		c, err := New(config, Options{Mapper: s.Mapper()})
		noError(t, err)
		err = c.Update(ctx, pod("p"))
		if reflect.TypeOf(err) != reflect.TypeOf(want) {
			t.Errorf("%d: got %v, want %T", code, err, want)
		}
	}
}
