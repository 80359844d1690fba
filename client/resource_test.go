// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The client remembers which API resource serves a kind. After a 404 for the resource's path, as
// opposed to a 404 for one object, it asks discovery again.

// A proxy or a starting server can return 404 for a path that exists. If discovery then fails, the
// client keeps using the resource that it knows, and waits at most a second.
func TestStray404(t *testing.T) {
	pathNotFound := servertest.Failure(http.StatusNotFound, metav1.StatusReasonNotFound, "no such path")
	discoveryFailures := map[string]func(context.Context) error{
		"discovery returns 404": func(context.Context) error { return pathNotFound },
		"discovery hangs": func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
	}
	for name, failDiscovery := range discoveryFailures {
		synctest.Test(t, func(t *testing.T) {
			server := servertest.New()
			server.Put(pod("p"))
			c, err := New(server.Config(), Options{})
			noError(t, err)

			server.Refuse("pods", pathNotFound)
			err = c.Get(t.Context(), keyOfPod, &corev1.Pod{})
			wantReason(t, name+": first Get", err, metav1.StatusReasonNotFound)

			// Pods are served again, but discovery is broken.
			server.Refuse("pods", nil)
			server.Intercept(func(r *servertest.Request, serve serveFunc) (*http.Response, error) {
				if isDiscovery := r.Resource == ""; isDiscovery {
					return nil, failDiscovery(r.HTTP.Context())
				}
				return serve()
			})
			start := time.Now()
			err = c.Get(t.Context(), keyOfPod, &corev1.Pod{})

			expect.ErrorIs(t, name+": second Get", err, nil)
			if took := time.Since(start); took > time.Second {
				t.Errorf("%s: second Get took %v, want at most 1s", name, took)
			}
		})
	}
}

// countingMapper is a custom RESTMapper that counts its calls. If err is set, lookups fail.
type countingMapper struct {
	meta.RESTMapper
	lookups, resets int
	err             error
}

func (m *countingMapper) Reset() { m.resets++ }

func (m *countingMapper) RESTMapping(kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	m.lookups++
	if m.err != nil {
		return nil, m.err
	}
	return m.RESTMapper.RESTMapping(kind, versions...)
}

// Each case makes three Gets, and the first and the third receive the response under test. A 404
// that names no object resets the mapper and checks the version both times, and makes the second Get
// repeat the lookup. The third Get does not repeat it, even if it has failed.
func TestKindIsLookedUpAgainOnceAndOnlyAfterA404ForItsPath(t *testing.T) {
	notFound := func(details string) *reply {
		status := `{"kind":"Status","apiVersion":"v1","status":"Failure","code":404,"details":` + details + `}`
		return object(http.StatusNotFound, json.RawMessage(status))
	}
	objectNotFound := notFound(`{"name":"p"}`)
	tests := map[string]struct {
		response                *reply
		wantResets, wantLookups int
	}{
		"404 for the object":     {response: objectNotFound, wantResets: 0, wantLookups: 1},
		"403":                    {response: textReply(403), wantResets: 0, wantLookups: 1},
		"404 in plain text":      {response: textReply(404), wantResets: 2, wantLookups: 4},
		"404 with empty details": {response: notFound("{}"), wantResets: 2, wantLookups: 4},
		"404 without details":    {response: notFound("null"), wantResets: 2, wantLookups: 4},
	}
	for name, tc := range tests {
		for _, laterLookupErr := range []error{nil, errInjected} {
			t.Run(fmt.Sprintf("%s,lookup error=%v", name, laterLookupErr), func(t *testing.T) {
				server := newServer(t)
				server.respondInOrder("GET "+podPath, tc.response, objectNotFound, tc.response)
				mapper := &countingMapper{RESTMapper: server.Mapper()}
				c := server.client(Options{Mapper: mapper})

				for range 3 {
					err := c.Get(t.Context(), keyOfPod, &corev1.Pod{})
					if _, ok := err.(*apierrors.StatusError); !ok {
						t.Errorf("Get() = %v, want the server's error, unwrapped", err)
					}
					mapper.err = laterLookupErr // the first lookup always succeeds
				}

				expect.Equal(t, "resets", mapper.resets, tc.wantResets)
				expect.Equal(t, "lookups", mapper.lookups, tc.wantLookups)
				expect.Equal(t, "the client keeps its mapper", c.RESTMapper() == mapper, true)
			})
		}
	}
}

// The first request has no known resource to fall back on, so the one-second limit does not apply.
func TestFirstRequestWaitsForSlowDiscovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t)
		server.Intercept(func(r *servertest.Request, serve serveFunc) (*http.Response, error) {
			time.Sleep(time.Minute)
			if err := r.HTTP.Context().Err(); err != nil {
				return nil, err
			}
			return serve()
		})

		err := server.client(Options{}).List(t.Context(), &corev1.PodList{})

		noError(t, err)
	})
}
