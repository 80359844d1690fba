// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
)

// A controller reads its child objects in every reconcile, and marks the context of those reads
// with reads.Repeated. These tests check how the client keeps such reads cheap.

// repeatedReadContext returns a context for repeated reads that are reported to recorder.
func repeatedReadContext(t *testing.T, recorder *readRecorder) context.Context {
	quiet := logr.NewContext(t.Context(), logr.Discard())
	return reads.Repeated(withReadRecorder(quiet, recorder))
}

// Listing a kind that is not installed costs a discovery request, so the client remembers the
// NoMatch error of each kind for a minute.
func TestMissingKindIsListedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _, err := newClient(servertest.New().Config(), Options{Mapper: meta.NewDefaultRESTMapper(nil)})
		noError(t, err)
		var repeated repeatedReads
		steps := []struct {
			name     string
			wait     time.Duration
			list     ObjectList
			wantRead bool
		}{
			{name: "first list", list: &corev1.PodList{}, wantRead: true},
			{name: "within the minute", wait: 59 * time.Second, list: &corev1.PodList{}, wantRead: false},
			{name: "another kind", list: &corev1.SecretList{}, wantRead: true},
			{name: "after the minute", wait: time.Second, list: &corev1.PodList{}, wantRead: true},
		}
		for _, step := range steps {
			time.Sleep(step.wait)
			didRead := false

			err := repeated.list(t.Context(), c, step.list, func() error {
				didRead = true
				return &meta.NoKindMatchError{}
			})

			expect.Equal(t, step.name+": read", didRead, step.wantRead)
			wantNoMatch(t, step.name, err)
		}
	})
}

func wantNoMatch(t *testing.T, what string, err error) {
	t.Helper()
	if !meta.IsNoMatchError(err) {
		t.Errorf("%s: got error %v, want NoMatch", what, err)
	}
}

// A remembered NoMatch error must not hide that the kind has been installed since.
func TestMissingKindIsObservedAndListedAfterAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t)
		server.Uninstall("widgets")
		cache, recorder := &stubCache{}, &readRecorder{}
		c := server.client(Options{Cache: &CacheOptions{Reader: cache}})
		repeatedCtx := repeatedReadContext(t, recorder)
		list := listInForm("unstructured", widgetKind)
		listWidgets := func(ctx context.Context) (sentRequest bool, err error) {
			server.Forget()
			err = c.List(ctx, list)
			return len(server.Requests()) > 0, err
		}

		// A failure of discovery is not remembered.
		server.respond("GET /api", textReply(http.StatusForbidden))
		sent, err := listWidgets(repeatedCtx)
		wantReason(t, "failing discovery", err, metav1.StatusReasonForbidden)
		expect.Equal(t, "failing discovery: request sent", sent, true)

		clear(server.responses)
		sent, err = listWidgets(repeatedCtx)
		wantNoMatch(t, "working discovery", err)
		expect.Equal(t, "working discovery: request sent", sent, true)

		// NoMatch is remembered. The controller still learns of the read, to wait for the kind.
		recorder.observed = nil
		sent, err = listWidgets(repeatedCtx)
		wantNoMatch(t, "repeated list", err)
		expect.Equal(t, "repeated list: request sent", sent, false)
		expect.Equal(t, "observed reads", recorder.observed, []extension.Read{
			{Cache: cache, Kind: widgetKind, Into: list, Live: true, IsList: true, IsMissing: true},
		})

		// An ordinary read ignores the remembered error.
		sent, err = listWidgets(t.Context())
		wantNoMatch(t, "ordinary list", err)
		expect.Equal(t, "ordinary list: request sent", sent, true)

		// A successful write proves that the kind exists now.
		server.Install(servertest.Resource{Name: "widgets", Kind: widgetKind})
		noError(t, c.Create(t.Context(), inForm(t, "unstructured", widgetKind)))
		noError(t, c.List(repeatedCtx, list))
	})
}

// If a repeated read bypasses the cache, the client logs once which option would change that.
func TestRepeatedReadsFromTheServerGetAdviceOnce(t *testing.T) {
	tests := map[string]struct {
		cache      CacheOptions
		form       string
		wantAdvice map[string]string // part of the log line, for each method that logs one
	}{
		"no cache":            {form: "unstructured"},
		"cached typed":        {form: "typed", cache: CacheOptions{Reader: &stubCache{}}},
		"cached unstructured": {form: "unstructured", cache: CacheOptions{Reader: &stubCache{}, Unstructured: true}},
		"uncached unstructured": {
			form:       "unstructured",
			cache:      CacheOptions{Reader: &stubCache{}},
			wantAdvice: map[string]string{"Get": "Unstructured: true", "List": "Unstructured: true"},
		},
		"kind in DisableFor": {
			form:       "typed",
			cache:      CacheOptions{Reader: &stubCache{}, DisableFor: []Object{pod("p")}},
			wantAdvice: map[string]string{"Get": `DisableFor" "kind"="Pod"`},
		},
	}
	for name, tc := range tests {
		for _, method := range []string{"Get", "List"} {
			t.Run(name+"/"+method, func(t *testing.T) {
				c := newServer(t).client(Options{Cache: &tc.cache})

				ordinaryLog := logOfPodRead(t.Context(), t, c, method, tc.form)
				firstLog := logOfPodRead(reads.Repeated(t.Context()), t, c, method, tc.form)
				secondLog := logOfPodRead(reads.Repeated(t.Context()), t, c, method, tc.form)

				expect.Equal(t, "log outside a reconcile", ordinaryLog, nil)
				if advice, ok := tc.wantAdvice[method]; ok {
					requireLen(t, "log of the first reconcile", firstLog, 1)
					expect.Contains(t, "advice", firstLog[0], advice)
				} else {
					expect.Equal(t, "log of the first reconcile", firstLog, nil)
				}
				expect.Equal(t, "log of the second reconcile", secondLog, nil)
			})
		}
	}
}

// logOfPodRead calls Get or List for typed or unstructured Pods, and returns what the call logs.
func logOfPodRead(ctx context.Context, t *testing.T, c Client, method, form string) (lines []string) {
	logger := funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{})
	ctx = logr.NewContext(ctx, logger)
	if method == "Get" {
		noError(t, IgnoreNotFound(c.Get(ctx, keyOfPod, inForm(t, form, kindOfPod))))
	} else {
		noError(t, c.List(ctx, listInForm(form, kindOfPod)))
	}
	return lines
}

// Without a cache, nothing can watch a child object. The client tells the controller so.
func TestChildIsUntrackedOnlyWithoutACache(t *testing.T) {
	tests := map[string]struct {
		cache         *CacheOptions
		wantUntracked []schema.GroupKind
		wantObserved  int
	}{
		"without a cache": {wantUntracked: []schema.GroupKind{widgetKind.GroupKind()}, wantObserved: 0},
		"with a cache":    {cache: &CacheOptions{Reader: &stubCache{}}, wantUntracked: nil, wantObserved: 1},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c := newServer(t).client(Options{Cache: tc.cache})
			recorder := &readRecorder{}
			child := inForm(t, "unstructured", widgetKind)

			err := c.Get(repeatedReadContext(t, recorder), ObjectKeyFromObject(child), child)

			noError(t, IgnoreNotFound(err))
			expect.Equal(t, "untracked kinds", recorder.untracked, tc.wantUntracked)
			expect.Equal(t, "observed reads", len(recorder.observed), tc.wantObserved)
		})
	}
}
