// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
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
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
)

func TestTransformToAnotherType(t *testing.T) {
	for _, opts := range []cache.Options{{}, {DefaultPacked: new(true)}, {NewInformer: toolscache.NewSharedIndexInformer}} {
		within(t, func(t *testing.T) {
			opts.DefaultTransform = func(in any) (any, error) {
				if m, ok := in.(*corev1.ConfigMap); ok {
					return &metav1.PartialObjectMetadata{ObjectMeta: m.ObjectMeta}, nil
				}
				return in, nil
			}
			r := start(t, opts, configMap("a", "m"))
			var h eventLog
			r.handle(r.informer(cm("", "")), h.handler())
			r.server.Put(configMap("a", "m", data("k", "v")))
			r.server.Remove("configmaps", "a", "m")
			r.server.Put(configMap("a", "n"))
			r.want(h.take(), "[initial m update m delete m add n]")
			err := r.client.Get(t.Context(), key("a", "n"), cm("", ""))
			r.wantErrors("as *v1.PartialObjectMetadata", err)
		})
	}
}

// A user's informer changes nothing about own writes, transforms and refusals.
func TestReadsWithUsersInformer(t *testing.T) {
	within(t, func(t *testing.T) {
		newInformer := func(lw toolscache.ListerWatcher, obj runtime.Object, period time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
			informer := toolscache.NewSharedIndexInformer(lw, obj, period, indexers)
			_ = informer.SetWatchErrorHandler(func(*toolscache.Reflector, error) {}) // the default one cannot run in virtual time
			return informer
		}
		r := startWithoutEvents(t, cache.Options{NewInformer: newInformer, DefaultTransform: func(in any) (any, error) {
			in.(*corev1.ConfigMap).Data = map[string]string{"k": "transformed"}
			return in, nil
		}}, configMap("a", "m"))
		r.must(r.client.Create(t.Context(), cm("a", "own")))
		r.want(r.get("a", "m").Data["k"], "transformed")
		r.want(r.get("a", "own").Data["k"], "transformed")
		r.server.Refuse("pods", servertest.Failure(403, metav1.StatusReasonForbidden, "no rights"))
		began := time.Now()
		r.wantError("Forbidden", apierrors.IsForbidden, r.client.List(t.Context(), &corev1.PodList{}))
		wantBelow(r, "the wait", time.Since(began), time.Second)
	})
}

func TestNewInformerIsCalledOnce(t *testing.T) {
	var calls atomic.Int32
	r := start(t, cache.Options{NewInformer: func(lw toolscache.ListerWatcher, obj runtime.Object, period time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
		calls.Add(1)
		time.Sleep(20 * time.Millisecond) // in real time, because the other reads wait for a lock
		return toolscache.NewSharedIndexInformer(lw, obj, period, indexers)
	}})
	var reads sync.WaitGroup
	for range 4 {
		reads.Go(func() {
			if err := r.client.List(t.Context(), &corev1.ConfigMapList{}); err != nil {
				t.Error(err)
			}
		})
	}
	reads.Wait()
	r.want(calls.Load(), 1)
}

// storeless is an informer without a store, as test doubles often are.
type storeless struct{ toolscache.SharedIndexInformer }

func (storeless) GetIndexer() toolscache.Indexer { return nil }

func TestNewInformerWithoutStore(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{NewInformer: func(lw toolscache.ListerWatcher, obj runtime.Object, period time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
			if _, ok := obj.(*corev1.Pod); ok {
				return nil
			}
			return storeless{toolscache.NewSharedIndexInformer(lw, obj, period, indexers)}
		}}, configMap("a", "m"))
		var h eventLog
		r.handle(r.informer(cm("", "")), h.handler())
		r.want(h.take(), "[initial m]")
		_, err := r.cache.GetInformer(t.Context(), &corev1.Pod{})
		r.wantErrors("NewInformer returned nil", err)
		r.wantSync()
	})
}

func TestWatchErrorHandlerGetsTheLogger(t *testing.T) {
	within(t, func(t *testing.T) {
		lines := logged()
		r := start(t, cache.Options{DefaultWatchErrorHandler: func(ctx context.Context, _ *toolscache.Reflector, _ error) {
			log.FromContext(ctx).Info("from the handler")
		}})
		r.server.Refuse("configmaps", servertest.Failure(403, metav1.StatusReasonForbidden, "no rights"))
		r.informer(cm("", ""), cache.BlockUntilSynced(false))
		synctest.Wait()
		r.wantInText(lines(), `"from the handler" "kind"="/v1, Kind=ConfigMap"`, true)
	})
}
