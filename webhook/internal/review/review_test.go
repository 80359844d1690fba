// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package review_test

import (
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/manager/metrics"
	"github.com/wherry-dev/wherry/webhook/internal/review"
)

// unsized is a body of unknown length.
type unsized struct{ *strings.Reader }

func TestReadGivesTheWholeBody(t *testing.T) {
	for _, size := range []int{1, 4 << 10, 4<<10 + 1, 1 << 20, 1<<20 + 1, 3 << 20} {
		text := strings.Repeat("x", size)
		told := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(text))
		untold := httptest.NewRequest(http.MethodPost, "/", unsized{strings.NewReader(text)})
		short := httptest.NewRequest(http.MethodPost, "/", unsized{strings.NewReader(text)})
		short.ContentLength = 1
		for name, req := range map[string]*http.Request{"told": told, "untold": untold, "told wrong": short} {
			req.Header.Set("Content-Type", "application/json; charset=utf-8")
			req.Header.Set("Content-Encoding", "Identity")
			body, err := review.Read(httptest.NewRecorder(), req, 3<<20)
			if err != nil || string(body) != text {
				t.Errorf("%s, %d bytes: got %d, %v", name, size, len(body), err)
			}
		}
	}
}

func TestLimitIsExact(t *testing.T) {
	for size, code := range map[int]int{10: 0, 11: 413} {
		req := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(strings.Repeat("x", size)))
		req.Header.Set("Content-Type", "application/json")
		_, err := review.Read(httptest.NewRecorder(), req, 10)
		if (err != nil) != (code != 0) || err != nil && review.CodeOf(err) != code {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
	if review.CodeOf(fmt.Errorf("any")) != 400 {
		t.Error("an error that is none of ours is the caller's fault")
	}
}

func TestWriteEndsWithANewline(t *testing.T) {
	rec := httptest.NewRecorder()
	review.Write(rec, logr.Discard(), 200, struct{}{})
	if length := rec.Header().Get("Content-Length"); rec.Body.String() != "{}\n" || length != "3" {
		t.Errorf("got %q with the length %s", rec.Body, length)
	}
}

func TestWriteOfNoJSON(t *testing.T) {
	rec := httptest.NewRecorder()
	review.Write(rec, logr.Discard(), 200, func() {})
	if rec.Code != 500 {
		t.Errorf("got %d", rec.Code)
	}
}

// meteredRuns counts the runs of TestMetered.
var meteredRuns atomic.Int64

func TestMetered(t *testing.T) {
	path := fmt.Sprintf("/m%d", meteredRuns.Add(1)) // metrics keep the values of earlier runs
	h := review.Metered(path, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.RawQuery {
		case "early":
			w.WriteHeader(http.StatusEarlyHints)
			w.WriteHeader(http.StatusConflict)
		case "write":
			w.Write([]byte("x"))
		case "flush":
			if err := http.NewResponseController(w).Flush(); err != nil {
				t.Error(err)
			}
		}
	}))
	for _, query := range []string{"", "early", "write", "flush"} {
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, path+"?"+query, nil))
	}
	got := map[string]float64{}
	families, err := metrics.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			if !strings.Contains(m.String(), fmt.Sprintf("%q", path)) {
				continue
			}
			switch f.GetName() {
			case "controller_runtime_webhook_requests_total":
				got[m.Label[0].GetValue()] = m.Counter.GetValue()
			case "controller_runtime_webhook_requests_in_flight":
				got["in flight"] = m.Gauge.GetValue()
			case "controller_runtime_webhook_latency_seconds":
				got["latency"] = float64(m.Histogram.GetSampleCount())
			}
		}
	}
	if want := "map[200:3 409:1 500:0 in flight:0 latency:4]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestUnmarshalChecksGroupVersionAndKind(t *testing.T) {
	for body, want := range map[string]string{ // the apiVersion, or "" if the review is rejected
		`{}`: "example.com/v1",
		`{"apiVersion": "example.com/v2", "kind": "Review"}`: "example.com/v2",
		`{"apiVersion": "example.com/v3", "kind": "Review"}`: "",
		`{"apiVersion": "example.org/v1", "kind": "Review"}`: "",
		`{"apiVersion": "example.com/v1", "kind": "Pod"}`:    "",
		`{"apiVersion": "example.com/v1", "kind"`:            "",
	} {
		var got metav1.TypeMeta
		err := review.Unmarshal([]byte(body), &got, "example.com", "Review", "v1", "v2")
		if (err != nil) != (want == "") || err == nil && got.APIVersion != want {
			t.Errorf("%s: got %q and the error %v, want %q", body, got.APIVersion, err, want)
		}
	}
}

func TestRefusalSaysWhy(t *testing.T) {
	cut := io.MultiReader(strings.NewReader("{}"), iotest.ErrReader(io.ErrUnexpectedEOF))
	for want, req := range map[string]*http.Request{
		"400 request body is empty":                       {Header: http.Header{"Content-Type": {"application/json"}}},
		"400 request body cannot be read: unexpected EOF": {Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(cut)},
		"415 contentType=application/json;=":              {Header: http.Header{"Content-Type": {"application/json;="}}},
	} {
		_, err := review.Read(httptest.NewRecorder(), req, 10)
		if got := fmt.Sprint(review.CodeOf(err), err); !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// closedConnection is a ResponseWriter whose writes fail.
type closedConnection struct{ http.ResponseWriter }

func (closedConnection) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestFailedWriteIsLogged(t *testing.T) {
	for want, content := range map[string]float64{"unsupported value": math.NaN(), "closed pipe": 1} {
		var logged string
		logger := funcr.New(func(_, line string) { logged += line }, funcr.Options{Verbosity: 1})
		review.Write(closedConnection{httptest.NewRecorder()}, logger, 200, content)
		if !strings.Contains(logged, want) {
			t.Errorf("got %s, want %s", logged, want)
		}
	}
}
