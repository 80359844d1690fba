// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
)

func TestMissingKindIsListedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _, err := newClient(&rest.Config{Host: "http://127.0.0.1:1"}, Options{Mapper: meta.NewDefaultRESTMapper(nil)}) // sends no request
		if err != nil {
			t.Fatal(err)
		}
		var repeated repeatedReads
		for i, step := range []struct {
			after time.Duration
			list  ObjectList
			read  bool
		}{
			{0, &corev1.PodList{}, true},
			{time.Minute - time.Second, &corev1.PodList{}, false},
			{0, &corev1.SecretList{}, true},
			{time.Second, &corev1.PodList{}, true},
		} {
			time.Sleep(step.after)
			read := false
			err := repeated.list(t.Context(), c, step.list, func() error {
				read = true
				return &meta.NoKindMatchError{}
			})
			if read != step.read || !meta.IsNoMatchError(err) {
				t.Errorf("step %d: got %v, and read is %t", i, err, read)
			}
		}
	})
}

func TestMissingKindIsObservedAndListedAfterAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, cache, recorder := newServer(t), &stubCache{}, &readRecorder{}
		s.Uninstall("widgets")
		c, list := s.client(Options{Cache: &CacheOptions{Reader: cache}}), listInForm("unstructured", widgetKind)
		repeated := reads.Repeated(recorder.into(logr.NewContext(t.Context(), logr.Discard())))
		check := func(ctx context.Context, is func(error) bool, asks bool) {
			t.Helper()
			s.Forget()
			err := c.List(ctx, list)
			if !is(err) || (len(s.Requests()) > 0) != asks {
				t.Fatalf("got %v after the requests %v", err, s.Requests())
			}
		}
		s.respond("GET /api", textReply(http.StatusForbidden))
		check(repeated, apierrors.IsForbidden, true)
		clear(s.responses)
		check(repeated, meta.IsNoMatchError, true)
		recorder.observed = nil
		check(repeated, meta.IsNoMatchError, false)
		want := []extension.Read{{Cache: cache, Kind: widgetKind, Into: list, Live: true, IsList: true, IsMissing: true}}
		if !reflect.DeepEqual(recorder.observed, want) {
			t.Errorf("observed %+v, want %+v", recorder.observed, want)
		}
		check(t.Context(), meta.IsNoMatchError, true)
		s.Install(servertest.Resource{Name: "widgets", Kind: widgetKind})
		noError(t, c.Create(t.Context(), inForm(t, "unstructured", widgetKind)))
		noError(t, c.List(repeated, list))
	})
}

func TestRepeatedReadsFromTheServerGetAdviceOnce(t *testing.T) {
	const toCache, toEnable = "Unstructured: true", `DisableFor" "kind"="Pod"`
	for name, test := range map[string]struct {
		cache               CacheOptions
		form, ofGet, ofList string
	}{
		"no cache":             {CacheOptions{}, "unstructured", "", ""},
		"typed":                {CacheOptions{Reader: &stubCache{}}, "typed", "", ""},
		"unstructured":         {CacheOptions{Reader: &stubCache{}}, "unstructured", toCache, toCache},
		"unstructured, cached": {CacheOptions{Reader: &stubCache{}, Unstructured: true}, "unstructured", "", ""},
		"disabled":             {CacheOptions{Reader: &stubCache{}, DisableFor: []Object{pod("p")}}, "typed", toEnable, ""},
	} {
		for verb, want := range map[string]string{"Get": test.ofGet, "List": test.ofList} {
			var lines []string
			logger := funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{})
			c, plain := newServer(t).client(Options{Cache: &test.cache}), logr.NewContext(t.Context(), logger)
			for i, ctx := range []context.Context{plain, reads.Repeated(plain), reads.Repeated(plain)} {
				lines = nil
				if verb == "Get" {
					noError(t, IgnoreNotFound(c.Get(ctx, keyOfPod, inForm(t, test.form, kindOfPod))))
				} else {
					noError(t, c.List(ctx, listInForm(test.form, kindOfPod)))
				}
				if advised := i == 1 && want != ""; advised != (lines != nil) || advised && !strings.Contains(lines[0], want) {
					t.Errorf("%s: %s %d has logged %q", name, verb, i, lines)
				}
			}
		}
	}
}

func TestChildIsUntrackedOnlyWithoutACache(t *testing.T) {
	for cache, want := range map[*CacheOptions][]schema.GroupKind{nil: {widgetKind.GroupKind()}, {Reader: &stubCache{}}: nil} {
		c, recorder := newServer(t).client(Options{Cache: cache}), &readRecorder{}
		ctx := reads.Repeated(recorder.into(logr.NewContext(t.Context(), logr.Discard())))
		noError(t, IgnoreNotFound(c.Get(ctx, keyOfPod, inForm(t, "unstructured", widgetKind))))
		if !slices.Equal(recorder.untracked, want) || len(recorder.observed)+len(want) != 1 {
			t.Errorf("with the cache %v: observed %v, and untracked are %v", cache, recorder.observed, recorder.untracked)
		}
	}
}
