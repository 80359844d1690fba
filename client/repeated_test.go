// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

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
// with reads.RepeatedWith. These tests check how the client keeps such reads cheap.

// repeatedReadContext returns a context for repeated reads that are reported to recorder.
func repeatedReadContext(t *testing.T, recorder *readRecorder) context.Context {
	return reads.RepeatedWith(withReadRecorder(t.Context(), recorder), nil)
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

// The client tells the caller why a repeated read bypasses the cache.
func TestRepeatedReadsReportWhyTheyBypassTheCache(t *testing.T) {
	unstructuredIsUncached := []reads.Bypass{reads.UncachedUnstructured}
	tests := map[string]struct {
		cache             *CacheOptions
		form              string
		wantGet, wantList []reads.Bypass
	}{
		"no cache":            {form: "unstructured", wantGet: []reads.Bypass{reads.NoCache}},
		"cached typed":        {form: "typed", cache: &CacheOptions{Reader: &stubCache{}}},
		"cached unstructured": {form: "unstructured", cache: &CacheOptions{Reader: &stubCache{}, Unstructured: true}},
		"uncached unstructured": {
			form: "unstructured", cache: &CacheOptions{Reader: &stubCache{}},
			wantGet: unstructuredIsUncached, wantList: unstructuredIsUncached,
		},
		"kind in DisableFor": {
			form: "typed", cache: &CacheOptions{Reader: &stubCache{}, DisableFor: []Object{pod("p")}},
			wantGet: []reads.Bypass{reads.DisabledKind},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c := newServer(t).client(Options{Cache: tc.cache})
			var got []reads.Bypass
			ctx := reads.RepeatedWith(t.Context(), func(_ context.Context, kind schema.GroupKind, reason reads.Bypass) {
				expect.Equal(t, "kind", kind, kindOfPod.GroupKind())
				got = append(got, reason)
			})

			noError(t, IgnoreNotFound(c.Get(ctx, keyOfPod, inForm(t, tc.form, kindOfPod))))
			expect.Equal(t, "reasons for the Get", got, tc.wantGet)

			got = nil
			noError(t, c.List(ctx, listInForm(tc.form, kindOfPod)))
			expect.Equal(t, "reasons for the List", got, tc.wantList)
		})
	}
}
