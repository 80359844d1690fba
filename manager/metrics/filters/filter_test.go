// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package filters

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"go.uber.org/goleak"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/servertest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// apiServer answers token and access reviews.
type apiServer struct {
	*servertest.Server
	allow map[string]bool // by user; can be changed
	delay time.Duration
	fail  func(ctx context.Context) error // can be nil
}

func newAPIServer(fail func(context.Context) error) *apiServer {
	s := &apiServer{Server: servertest.New(), allow: map[string]bool{"ann": true}, fail: fail}
	s.Intercept(s.review)
	return s
}

func (s *apiServer) review(req *servertest.Request, _ func() (*http.Response, error)) (*http.Response, error) {
	time.Sleep(s.delay)
	if s.fail != nil {
		if err := s.fail(req.HTTP.Context()); err != nil {
			return nil, err
		}
	}
	switch req.String() {
	case "POST tokenreviews":
		var r authenticationv1.TokenReview
		if err := json.Unmarshal(req.Body, &r); err != nil {
			return nil, err
		}
		if user, good := strings.CutPrefix(r.Spec.Token, "token-of-"); good {
			r.Status.Authenticated = true
			r.Status.User = authenticationv1.UserInfo{Username: user, UID: "u", Groups: []string{"g"}, Extra: map[string]authenticationv1.ExtraValue{"k": {"v"}}}
		} else {
			r.Status.Error = "invalid bearer token"
		}
		return servertest.Reply(201, &r), nil
	case "POST subjectaccessreviews":
		var r authorizationv1.SubjectAccessReview
		if err := json.Unmarshal(req.Body, &r); err != nil {
			return nil, err
		}
		r.Status.Allowed = s.allow[r.Spec.User]
		return servertest.Reply(201, &r), nil
	}
	return nil, errors.New("unexpected " + req.Path)
}

// reviews returns the numbers of token reviews and access reviews.
func (s *apiServer) reviews() (tokens, access int) {
	return s.Count("POST tokenreviews"), s.Count("POST subjectaccessreviews")
}

func status(code int, reason metav1.StatusReason) func(context.Context) error {
	return func(context.Context) error { return servertest.Failure(code, reason, "told so") }
}

func handler(t *testing.T, s *apiServer) http.Handler {
	t.Helper()
	filter, err := WithAuthenticationAndAuthorization(s.Config(), s.HTTPClient())
	if err != nil {
		t.Fatal(err)
	}
	h, err := filter(logr.Discard(), http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Header.Get("Authorization") != "" {
			t.Error("the token reached the handler")
		}
		_, _ = io.WriteString(w, "metrics")
	}))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func call(h http.Handler, authorization ...string) (int, string) {
	req := httptest.NewRequest(http.MethodGet, "/metrics", nil)
	for _, a := range authorization {
		req.Header.Add("Authorization", a)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, req)
	return w.Code, strings.TrimSpace(w.Body.String())
}

func TestFilter(t *testing.T) {
	for _, c := range []struct {
		name   string
		header []string
		fail   func(context.Context) error
		code   int
		body   string
	}{
		{"allowed", []string{"Bearer token-of-ann"}, nil, 200, "metrics"},
		{"scheme in lower case", []string{"bearer  token-of-ann "}, nil, 200, "metrics"},
		{"denied", []string{"Bearer token-of-bob"}, nil, 403, "Authorization denied for user bob"},
		{"no header", nil, nil, 401, "Unauthorized"},
		{"other scheme", []string{"Basic token-of-ann"}, nil, 401, "Unauthorized"},
		{"no token", []string{"Bearer "}, nil, 401, "Unauthorized"},
		{"two headers", []string{"Bearer token-of-ann", "Bearer token-of-ann"}, nil, 401, "Unauthorized"},
		{"unknown token", []string{"Bearer x"}, nil, 401, "Unauthorized"},
		{"malformed token", []string{"Bearer a\x01b"}, nil, 401, "Unauthorized"},
		{"two words", []string{"Bearer token-of-ann x"}, nil, 401, "Unauthorized"},
		{"a token that the server cannot read", []string{"Bearer y"}, status(400, metav1.StatusReasonBadRequest), 401, "Unauthorized"},
		{"a token that the server finds invalid", []string{"Bearer y"}, status(422, metav1.StatusReasonInvalid), 401, "Unauthorized"},
		{"a token that is too long", []string{"Bearer y"}, status(413, metav1.StatusReasonRequestEntityTooLarge), 401, "Unauthorized"},
		{"a token with DEL", []string{"Bearer token-of-\x7f"}, nil, 401, "Unauthorized"},
		{"an empty token is not reviewed", []string{"Bearer "}, status(403, metav1.StatusReasonForbidden), 401, "Unauthorized"},
		{"no right to review", []string{"Bearer y"}, status(403, metav1.StatusReasonForbidden), 500, "Authentication failed"},
		{"server down", []string{"Bearer y"}, status(500, metav1.StatusReasonInternalError), 500, "Authentication failed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newAPIServer(c.fail)
				if code, body := call(handler(t, s), c.header...); code != c.code || body != c.body {
					t.Errorf("%d %q, want %d %q", code, body, c.code, c.body)
				}
			})
		})
	}
}

func TestReviewRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newAPIServer(nil)
		call(handler(t, s), "Bearer token-of-ann")
		var r authorizationv1.SubjectAccessReview
		if err := json.Unmarshal(s.Requests()[1].Body, &r); err != nil {
			t.Fatal(err)
		}
		got, _ := json.Marshal(r.Spec)
		const want = `{"nonResourceAttributes":{"path":"/metrics","verb":"get"},"user":"ann","groups":["g"],"extra":{"k":["v"]},"uid":"u"}`
		if string(got) != want {
			t.Errorf("asked %s, want %s", got, want)
		}
	})
}

func TestCacheDuration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newAPIServer(nil)
		h := handler(t, s)
		step := func(after time.Duration, token string, code, tokens, access int) {
			t.Helper()
			time.Sleep(after)
			got, _ := call(h, "Bearer "+token)
			if gotTokens, gotAccess := s.reviews(); got != code || gotTokens != tokens || gotAccess != access {
				t.Errorf("after %s, %s: %d with %d token and %d access reviews, want %d, %d, %d", after, token, got, gotTokens, gotAccess, code, tokens, access)
			}
		}
		step(0, "token-of-ann", 200, 1, 1)
		step(59*time.Second, "token-of-ann", 200, 1, 1)
		s.allow["ann"] = false
		step(2*time.Second, "token-of-ann", 200, 2, 1)               // the token's minute is over, the right's five are not
		step(4*time.Minute-2*time.Second, "token-of-ann", 200, 3, 1) // 4 min 59 s
		step(2*time.Second, "token-of-ann", 403, 3, 2)               // more than 5 min
		step(29*time.Second, "token-of-ann", 403, 3, 2)              // denied for 30 s
		s.allow["ann"] = true
		step(2*time.Second, "token-of-ann", 200, 3, 3)
		step(0, "bad", 401, 4, 3) // bad tokens are remembered too
		step(59*time.Second, "bad", 401, 4, 3)
		step(2*time.Second, "bad", 401, 5, 3)
		step(0, "token-of-bob", 403, 6, 4)
	})
}

func TestConcurrentCallersShareOneReview(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newAPIServer(nil)
		s.delay = time.Second
		h := handler(t, s)
		var wg sync.WaitGroup
		for range 50 {
			wg.Go(func() {
				if code, _ := call(h, "Bearer token-of-ann"); code != 200 {
					t.Errorf("code %d", code)
				}
			})
		}
		wg.Wait()
		if tokens, access := s.reviews(); tokens != 1 || access != 1 {
			t.Errorf("%d token and %d access reviews", tokens, access)
		}
	})
}

func TestTransientErrorsAreRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tries := 0
		s := newAPIServer(func(ctx context.Context) error {
			if tries++; tries < 4 {
				return status(500, metav1.StatusReasonInternalError)(ctx)
			}
			return nil
		})
		if code, body := call(handler(t, s), "Bearer token-of-ann"); code != 200 {
			t.Errorf("%d %s after %d tries", code, body, tries)
		}
	})
}

func TestReviewTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newAPIServer(func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		})
		began := time.Now()
		code, _ := call(handler(t, s), "Bearer token-of-ann")
		if d := time.Since(began); code != 500 || d != reviewTimeout {
			t.Errorf("%d after %s", code, d)
		}
	})
}

func FuzzBearer(f *testing.F) {
	for _, s := range []string{"Bearer x", "bearer", "Basic x", "Bearer \x00", " Bearer  a b"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		token, ok := bearerToken(http.Header{"Authorization": {s}})
		if ok && (token == "" || strings.ContainsAny(token, " \t\r\n\x00")) {
			t.Errorf("%q gives the token %q", s, token)
		}
	})
}

// answer replaces the answers to one kind of review.
func (s *apiServer) answer(resource string, review runtime.Object, err error) {
	s.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		switch {
		case r.Resource != resource:
			return s.review(r, serve)
		case err != nil:
			return nil, err
		}
		return servertest.Reply(http.StatusCreated, review), nil
	})
}

func TestFailedReviewsAreLoggedAndNotCached(t *testing.T) {
	for failure, attempts := range map[error]int{
		servertest.Failure(403, metav1.StatusReasonForbidden, "why"):          1,
		servertest.Failure(429, metav1.StatusReasonTooManyRequests, "why"):    5,
		servertest.Failure(500, metav1.StatusReasonServerTimeout, "why"):      5,
		servertest.Failure(503, metav1.StatusReasonServiceUnavailable, "why"): 5,
		servertest.Failure(504, metav1.StatusReasonTimeout, "why"):            5,
		errors.New("why"): 5,
	} {
		for resource, want := range map[string]string{
			"tokenreviews": "Authentication failed", "subjectaccessreviews": "Authorization for user ann failed",
		} {
			synctest.Test(t, func(t *testing.T) {
				s, logged := newAPIServer(nil), ""
				filter, err := WithAuthenticationAndAuthorization(s.Config(), s.HTTPClient())
				if err != nil {
					t.Fatal(err)
				}
				h, err := filter(funcr.New(func(_, line string) { logged += line }, funcr.Options{}), http.NotFoundHandler())
				if err != nil {
					t.Fatal(err)
				}
				s.answer(resource, nil, failure)
				code, body := call(h, "Bearer token-of-ann")
				sent := s.Count("POST " + resource)
				if code != 500 || body != want || sent != attempts || !strings.Contains(logged, "why") {
					t.Errorf("%s with %#v: got %d %q after %d attempts, and logged %q", resource, failure, code, body, sent, logged)
				}
				s.Intercept(s.review)
				code, _ = call(h, "Bearer token-of-ann")
				if code != http.StatusNotFound {
					t.Errorf("%s: got %d after the failure, and not the handler's answer", resource, code)
				}
			})
		}
	}
}

func TestAccessIsReviewedForEachVerbAndPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newAPIServer(nil)
		h := handler(t, s)
		user := authenticationv1.UserInfo{Username: "ann", Extra: map[string]authenticationv1.ExtraValue{"a": {"1"}, "b": {"2", "3"}}}
		known := authenticationv1.TokenReviewStatus{Authenticated: true, User: user}
		s.answer("tokenreviews", &authenticationv1.TokenReview{Status: known}, nil)
		call(h, "Bearer x")
		denied := authorizationv1.SubjectAccessReviewStatus{Allowed: true, Denied: true}
		s.answer("subjectaccessreviews", &authorizationv1.SubjectAccessReview{Status: denied}, nil)
		for verb, path := range map[string]string{"post": "/metrics", "get": "/extra"} {
			s.Forget()
			w, req := httptest.NewRecorder(), httptest.NewRequest(strings.ToUpper(verb), path+"?q=1", nil)
			req.Header.Set("Authorization", "Bearer x")
			h.ServeHTTP(w, req)
			want := fmt.Sprintf(`{"path":%q,"verb":%q},"user":"ann","extra":{"a":["1"],"b":["2","3"]}`, path, verb)
			if sent := s.Requests(); w.Code != http.StatusForbidden || len(sent) != 1 || !strings.Contains(string(sent[0].Body), want) {
				t.Errorf("got %d after %v, want 403 after a review of %s", w.Code, sent, want)
			}
		}
	})
}

func TestReviewOutlivesItsFirstCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newAPIServer(context.Context.Err)
		s.delay = 2 * time.Second
		h, began := handler(t, s), time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		w, req := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/metrics", nil)
		req.Header.Set("Authorization", "Bearer token-of-ann")
		h.ServeHTTP(w, req)
		waited := time.Since(began)
		code, _ := call(h, "Bearer token-of-ann")
		if tokens, _ := s.reviews(); w.Code != 500 || waited != time.Second || code != 200 || tokens != 1 {
			t.Errorf("the first caller got %d after %s, and the second %d after %d reviews", w.Code, waited, code, tokens)
		}
	})
}

func TestBadConfigGivesNoFilter(t *testing.T) {
	filter, err := WithAuthenticationAndAuthorization(&rest.Config{Host: "not a host"}, &http.Client{})
	if filter != nil || err == nil {
		t.Errorf("got a filter, or the error %v", err)
	}
}
