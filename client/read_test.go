// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
)

// A controller passes instructions to the client in the context of a read. These tests check that
// the client follows them for each form of object: typed, unstructured and metadata.

// readRecorder stands in for a controller that tracks the reads of its reconciler.
type readRecorder struct {
	reads.Watcher
	observed []extension.Read
}

func (r *readRecorder) ObserveRead(_ context.Context, read extension.Read, do func() error) error {
	r.observed = append(r.observed, read)
	return do()
}

// withReadRecorder returns a context whose reads are reported to r.
func withReadRecorder(ctx context.Context, r *readRecorder) context.Context {
	return reads.WithWatcher(context.WithValue(ctx, extension.ReadObserverKey{}, r), r)
}

// The controller learns of every read, cached or not. The exception is a read that uses reads.Live
// to bypass the cache explicitly.
func TestReadsAreObservedUnlessTheyAskForTheServer(t *testing.T) {
	getOptions := &GetOptions{Raw: &metav1.GetOptions{ResourceVersion: "7"}}
	listOptions := &ListOptions{
		Namespace:     "a",
		LabelSelector: labels.Set{"app": "web"}.AsSelector(),
		FieldSelector: fields.Everything(),
	}
	tests := []struct {
		form                      string
		askForServer, wantRequest bool
	}{
		{form: "typed", wantRequest: false},
		{form: "metadata", wantRequest: false},
		{form: "unstructured", wantRequest: true}, // not cached by default
		{form: "typed", askForServer: true, wantRequest: true},
		{form: "metadata", askForServer: true, wantRequest: true},
		{form: "unstructured", askForServer: true, wantRequest: true},
	}
	for _, tc := range tests {
		t.Run(fmt.Sprintf("%s,askForServer=%t", tc.form, tc.askForServer), func(t *testing.T) {
			cache, recorder, live := &stubCache{}, &readRecorder{}, &reads.Live{}
			server, c := newForbiddingClient(t, Options{Cache: &CacheOptions{Reader: cache}})
			ctx := withReadRecorder(t.Context(), recorder)
			if tc.askForServer {
				ctx = live.Into(ctx)
			}

			// Only the server returns Forbidden, so that error shows where a read went.
			obj := inForm(t, tc.form, kindOfPod)
			err := c.Get(ctx, keyOfPod, obj, getOptions)
			expect.Equal(t, "Get reached the server", apierrors.IsForbidden(err), tc.wantRequest)
			if tc.wantRequest {
				expect.Equal(t, "options of Get", sentOptions(t, server), "resourceVersion=[7]")
			}

			list := listInForm(tc.form, kindOfPod)
			err = c.List(ctx, list, listOptions)
			expect.Equal(t, "List reached the server", apierrors.IsForbidden(err), tc.wantRequest)
			if tc.wantRequest {
				expect.Equal(t, "options of List", sentOptions(t, server), "labelSelector=[app=web]")
			}

			expect.Equal(t, "live read granted", live.Granted(), tc.askForServer)
			if tc.askForServer {
				expect.Equal(t, "observed reads", recorder.observed, nil)
				return
			}
			expect.Equal(t, "observed reads", recorder.observed, []extension.Read{
				{Cache: cache, Kind: kindOfPod, Into: obj, Live: tc.wantRequest, Key: keyOfPod},
				{
					Cache: cache, Kind: kindOfPod, Into: list, Live: tc.wantRequest, Key: ObjectKey{Namespace: "a"},
					IsList: true, Labels: listOptions.LabelSelector, Fields: listOptions.FieldSelector,
				},
			})
		})
	}
}

// A cache's transform may remove fields. reads.Whole asks whether the result of a Get is complete,
// and the client confirms that only if it can rule out a transform.
func TestGetConfirmsOnlyObjectsWithoutATransform(t *testing.T) {
	// stubCache transforms all unstructured objects, and all objects outside the namespace "a".
	const plainNamespace, transformedNamespace = "a", "b"
	tests := map[string]struct {
		cache           CacheOptions
		form, namespace string
		wantConfirmed   bool
	}{
		"no cache": {form: "typed", namespace: transformedNamespace, wantConfirmed: true},
		"the form is not cached": {
			cache: CacheOptions{Reader: &stubCache{}},
			form:  "unstructured", namespace: transformedNamespace, wantConfirmed: true,
		},
		"cached without a transform": {
			cache: CacheOptions{Reader: &stubCache{}},
			form:  "typed", namespace: plainNamespace, wantConfirmed: true,
		},
		"the namespace has a transform": {
			cache: CacheOptions{Reader: &stubCache{}},
			form:  "typed", namespace: transformedNamespace, wantConfirmed: false,
		},
		"the form has a transform": {
			cache: CacheOptions{Reader: &stubCache{}, Unstructured: true},
			form:  "unstructured", namespace: plainNamespace, wantConfirmed: false,
		},
		"a custom cache does not report its transforms": {
			cache: CacheOptions{Reader: &recordingCache{}},
			form:  "typed", namespace: plainNamespace, wantConfirmed: false,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c := newServer(t).client(Options{Cache: &tc.cache})
			key := ObjectKey{Namespace: tc.namespace, Name: "p"}
			whole := &reads.Whole{}

			err := c.Get(whole.Into(t.Context()), key, inForm(t, tc.form, kindOfPod))

			noError(t, IgnoreNotFound(err))
			expect.Equal(t, "confirmed", whole.Confirmed(), tc.wantConfirmed)
		})
	}
}

// failingCache records the options of its reads, and fails them with errInjected.
type failingCache struct {
	getOptions  GetOptions
	listOptions ListOptions
}

func (c *failingCache) Get(_ context.Context, _ ObjectKey, _ Object, opts ...GetOption) error {
	c.getOptions.ApplyOptions(opts)
	return errInjected
}

func (c *failingCache) List(_ context.Context, _ ObjectList, opts ...ListOption) error {
	c.listOptions.ApplyOptions(opts)
	return errInjected
}

// wantOptionsAndErrorsForwarded reads with a client whose cache is outer, which wraps inner. It
// checks that inner gets the options, and that the caller gets the errors of inner.
func wantOptionsAndErrorsForwarded(ctx context.Context, t *testing.T, outer Reader, inner *failingCache) {
	t.Helper()
	c := newServer(t).client(Options{Cache: &CacheOptions{Reader: outer}})

	getErr := c.Get(ctx, keyOfPod, &corev1.Pod{}, UnsafeDisableDeepCopy)
	listErr := c.List(ctx, &corev1.PodList{}, InNamespace("a"), SkipUnreadable)

	expect.ErrorIs(t, "Get", getErr, errInjected)
	expect.ErrorIs(t, "List", listErr, errInjected)
	expect.Equal(t, "Get options", inner.getOptions, GetOptions{UnsafeDisableDeepCopy: new(true)})
	expect.Equal(t, "List options", inner.listOptions, ListOptions{Namespace: "a", SkipUnreadable: true})
}

func TestCachedReadsPassOptionsAndErrors(t *testing.T) {
	// The client observes reads only if its cache implements extension.Cache.
	type observableCache struct {
		Reader
		extension.Cache
	}
	contexts := map[string]context.Context{
		"no context":     nil, // some callers of event handlers pass none
		"plain context":  t.Context(),
		"in a reconcile": withReadRecorder(reads.RepeatedWith(t.Context(), nil), &readRecorder{}),
	}
	for name, ctx := range contexts {
		t.Run(name, func(t *testing.T) {
			inner := &failingCache{}
			outer := observableCache{Reader: inner, Cache: &stubCache{}}
			wantOptionsAndErrorsForwarded(ctx, t, outer, inner)
		})
	}
}
