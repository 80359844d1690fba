// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// With Options.NewInformer, a user supplies the informers. Each test runs such a cache against an
// in-memory API server.

// withCustomInformer returns options whose NewInformer passes client-go's informer to customize,
// together with an object of its kind.
func withCustomInformer(customize func(sharedInformer, runtime.Object) sharedInformer) cache.Options {
	return cache.Options{NewInformer: func(
		lw toolscache.ListerWatcher, obj runtime.Object, resync time.Duration, indexers toolscache.Indexers,
	) sharedInformer {
		return customize(toolscache.NewSharedIndexInformer(lw, obj, resync, indexers), obj)
	}}
}

type sharedInformer = toolscache.SharedIndexInformer

// Reads still show the client's own writes, apply the transform, and fail fast if forbidden.
func TestReadsWithUsersInformer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := withCustomInformer(func(informer sharedInformer, _ runtime.Object) sharedInformer {
			// The default error handler does not work with a fake clock.
			_ = informer.SetWatchErrorHandler(func(*toolscache.Reflector, error) {})
			return informer
		})
		opts.DefaultTransform = func(in any) (any, error) {
			in.(*corev1.ConfigMap).Data = map[string]string{"k": "transformed"}
			return in, nil
		}
		r := startWithoutEvents(t, opts, configMap("a", "existing"))

		r.mustCreate(cm("a", "own"))
		expect.Equal(t, "existing object", r.get("a", "existing").Data["k"], "transformed")
		expect.Equal(t, "created object", r.get("a", "own").Data["k"], "transformed")

		r.server.Refuse("pods", forbidden("no rights"))
		began := time.Now()
		err := r.client.List(t.Context(), &corev1.PodList{})
		r.wantError("Forbidden", apierrors.IsForbidden, err)
		wantBelow(t, "duration of the forbidden List", time.Since(began), time.Second)
	})
}

// Concurrent first reads share one informer. The test runs in real time, because a fake clock does
// not advance while reads wait for a mutex.
func TestNewInformerIsCalledOnce(t *testing.T) {
	var calls atomic.Int32
	r := start(t, withCustomInformer(func(informer sharedInformer, _ runtime.Object) sharedInformer {
		calls.Add(1)
		time.Sleep(20 * time.Millisecond) // lets the other reads arrive
		return informer
	}))

	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() { expect.ErrorIs(t, "List", r.tryList(), nil) })
	}
	readers.Wait()

	expect.Equal(t, "calls of NewInformer", calls.Load(), 1)
}

// informerWithoutStore has no indexer, like many test doubles.
type informerWithoutStore struct{ sharedInformer }

func (informerWithoutStore) GetIndexer() toolscache.Indexer { return nil }

// An informer without a store can still deliver events. A nil informer fails only its own kind.
func TestNewInformerWithoutStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := withCustomInformer(func(informer sharedInformer, obj runtime.Object) sharedInformer {
			if _, isPod := obj.(*corev1.Pod); isPod {
				return nil
			}
			return informerWithoutStore{informer}
		})
		r := start(t, opts, configMap("a", "m"))

		events := r.recordEvents(&corev1.ConfigMap{})
		r.wantEvents(events, "initial m")

		_, err := r.cache.GetInformer(t.Context(), &corev1.Pod{})
		r.wantErrors("NewInformer returned nil", err)
		r.wantSync()
	})
}

// listRecorder creates informers that record the result of their last successful list request.
type listRecorder struct{ lastList atomic.Value }

func (rec *listRecorder) newInformer(
	lw toolscache.ListerWatcher, obj runtime.Object, resync time.Duration, indexers toolscache.Indexers,
) sharedInformer {
	inner := toolscache.ToListerWatcherWithContext(lw)
	recording := &toolscache.ListWatch{
		WatchFuncWithContext: inner.WatchWithContext,
		ListWithContextFunc: func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
			list, err := inner.ListWithContext(ctx, opts)
			if err == nil {
				rec.lastList.Store(list.DeepCopyObject())
			}
			return list, err
		},
	}
	return toolscache.NewSharedIndexInformer(recording, obj, resync, indexers)
}

// A user's wrapper may assert the type of a list, so that must be the usual one for typed,
// unstructured and metadata objects. The test runs in real time, because client-go throttles its
// error messages with a clock that all tests share.
func TestUsersInformerListsInEachForm(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	for _, form := range everyForm {
		t.Run(form.String(), func(t *testing.T) {
			var recorder listRecorder
			r := start(t, cache.Options{Scheme: scheme, NewInformer: recorder.newInformer},
				configMap("a", "first"), configMap("a", "second"))
			r.server.RefuseInitialEvents() // so that the informer has to call List
			_, list := inForm(form)

			r.must(r.client.List(t.Context(), list))

			expect.Equal(t, "keys", sorted(keysOf(t, list)), []string{"a/first", "a/second"})
			recorded := recorder.lastList.Load().(client.ObjectList)
			expect.Equal(t, "type of the list", fmt.Sprintf("%T", recorded), fmt.Sprintf("%T", list))
			expect.Equal(t, "its version", recorded.GetResourceVersion(), fmt.Sprint(r.server.Version()))
		})
	}
}
