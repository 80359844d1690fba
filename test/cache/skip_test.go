// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
)

var skipSeed = flag.Uint64("skip.seed", 1, "seed of TestSkippedWritesChangeNothing")

// The API server is the judge: it gets each write that was skipped, and must leave the object as it is.
func TestSkippedWritesChangeNothing(t *testing.T) {
	wanted, afterRestart := 2000, 0
	if testing.Short() {
		wanted = 120
	}
	for n := range 2 * len(skipTemplates) {
		w := &skipWriter{template: skipTemplates[n/2], typed: n%2 == 0, random: rand.New(rand.NewPCG(*skipSeed, uint64(n)))}
		t.Run(fmt.Sprintf("template %d, typed %v", n/2, w.typed), func(t *testing.T) {
			w.t, w.cluster, w.namespace, w.desired = t, start(t, config), namespace(t), randomChoices(w.random)
			w.restart()
			for steps := 0; w.skipped <= wanted/(2*len(skipTemplates)); steps++ {
				if steps > wanted {
					t.Fatalf("only %d writes were skipped in %d steps", w.skipped, steps)
				}
				w.disturb()
				w.reconcile()
			}
		})
		afterRestart += w.afterRestart
	}
	if afterRestart < wanted/40 {
		t.Errorf("only %d applies were skipped after a restart", afterRestart)
	}
}

// skipWriter is an operator that keeps one object, and the other clients of that object.
type skipWriter struct {
	t                   *testing.T
	random              *rand.Rand
	cluster             cluster.Cluster
	template, namespace string
	typed               bool // the form of the cache
	desired             choices

	client                client.Client
	requests              atomic.Int64 // since the restart
	skipped, afterRestart int
}

func (w *skipWriter) restart() {
	counting := rest.CopyConfig(config)
	counting.WarningHandler = rest.NoWarnings{}
	counting.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return promhttp.RoundTripperFunc(func(r *http.Request) (*http.Response, error) {
			w.requests.Add(1)
			return next.RoundTrip(r)
		})
	})
	var err error
	w.client, err = client.New(counting, client.Options{Scheme: scheme, Mapper: live.RESTMapper(), FieldOwner: "operator", Cache: &client.CacheOptions{
		Reader: w.cluster.GetCache(), Unstructured: true, EnableReadYourWritesConsistency: new(true), SkipUnchangedWrites: true}})
	must(w.t, err)
	w.requests.Store(0)
}

func (w *skipWriter) object(c choices) *unstructured.Unstructured {
	u, err := c.object(w.template, w.namespace)
	must(w.t, err)
	return u
}

// similar returns the desired choices with a few others, because near misses are the hard cases.
func (w *skipWriter) similar() choices {
	c := w.desired
	c[w.random.IntN(2+strings.Count(w.template, "<"))] = w.random.IntN(12)
	return c
}

func (w *skipWriter) apply(c client.Client, u *unstructured.Unstructured, skip client.SkipUnchanged) error {
	if u.Object["status"] != nil {
		return c.Status().Apply(w.t.Context(), client.ApplyConfigurationFromUnstructured(u), client.ForceOwnership, skip)
	}
	return c.Apply(w.t.Context(), client.ApplyConfigurationFromUnstructured(u), client.ForceOwnership, skip)
}

// disturb does what others do. The server may refuse that, which leaves a state like any other.
func (w *skipWriter) disturb() {
	ctx, other := w.t.Context(), w.object(w.similar())
	merge := func(text string) { _ = live.Patch(ctx, other, client.RawPatch(types.MergePatchType, []byte(text))) }
	switch w.random.IntN(10) {
	case 0, 1:
		_ = w.apply(client.WithFieldOwner(live, "other"), other, false)
	case 2:
		_ = live.Patch(ctx, other, client.Merge)
	case 3: // an earlier version of the operator
		_ = w.apply(client.WithFieldOwner(live, "operator"), other, false)
	case 4:
		merge(`{"metadata":{"managedFields":[{}]}}`)
	case 5:
		merge(`{"metadata":{"finalizers":null}}`)
		_ = live.Delete(ctx, other)
	case 6:
		merge(fmt.Sprintf(`{"metadata":{"annotations":{"n":"%d"}}}`, w.random.Int()))
	case 7:
		w.desired = randomChoices(w.random)
	case 8:
		w.desired = w.similar()
	}
	if w.random.IntN(2) == 0 {
		w.restart()
	}
}

// cached waits until the cache has the server's object, which it creates if there is none.
func (w *skipWriter) cached() client.Object {
	latest := w.object(w.desired)
	if live.Get(w.t.Context(), client.ObjectKeyFromObject(latest), latest) != nil {
		must(w.t, live.Create(w.t.Context(), latest))
	}
	// A short pause: this is done thousands of times.
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(time.Millisecond) {
		obj := w.inForm(latest)
		if w.client.Get(w.t.Context(), client.ObjectKeyFromObject(obj), obj) == nil && obj.GetResourceVersion() == latest.GetResourceVersion() {
			return obj
		}
	}
	w.t.Fatal("the cache has not caught up")
	return nil
}

// inForm returns a copy of an object in the form of the cache.
func (w *skipWriter) inForm(obj client.Object) client.Object {
	u, ok := obj.(*unstructured.Unstructured)
	if !ok || !w.typed {
		return obj.DeepCopyObject().(client.Object)
	}
	typed, err := scheme.New(u.GroupVersionKind())
	must(w.t, err, runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, typed))
	return typed.(client.Object)
}

func (w *skipWriter) reconcile() {
	ctx, style := w.t.Context(), w.random.IntN(8)
	for range 2 {
		before, requests := w.cached(), w.requests.Load()
		write := func(skip client.SkipUnchanged) (client.Object, error) {
			obj, desired := w.inForm(before), w.object(w.desired)
			switch style {
			case 0:
				obj.SetLabels(desired.GetLabels())
				return obj, w.client.Update(ctx, obj, skip)
			case 1:
				obj.SetLabels(desired.GetLabels())
				return obj, w.client.Patch(ctx, obj, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), skip)
			}
			return desired, w.apply(w.client, desired, skip)
		}
		answer, err := write(true)
		if w.requests.Load() > requests {
			continue
		}
		judged, refusal := write(false)
		if strings.Contains(w.template, "Widget") && len(before.GetLabels()) == 0 {
			// A custom resource can be stored with "labels: {}", which no reader sees. The next write stores it without.
			judged.SetResourceVersion(answer.GetResourceVersion())
		}
		if err != nil || refusal != nil || w.requests.Load() == requests || !equality.Semantic.DeepEqual(w.inForm(answer), w.inForm(judged)) {
			w.t.Fatalf("style %d: the write of\n%v\nwas skipped with %v and\n%v\nbut the server answers %v and\n%v", style, w.object(w.desired), err, answer, refusal, judged)
		}
		if w.skipped++; requests == 0 && style > 1 {
			w.afterRestart++
		}
	}
}

func TestApplyWithAFieldRefIsSkipped(t *testing.T) {
	w := &skipWriter{t: t, template: skipTemplates[0], typed: true, cluster: start(t, config), namespace: namespace(t), desired: choices{11: 2}}
	w.restart()
	must(t, w.apply(w.client, w.object(w.desired), true))
	if cached := w.cached(); !strings.Contains(fmt.Sprint(cached), "metadata.name") {
		t.Fatalf("there is no fieldRef in %v", cached)
	}
	// After a plain list, the watch may not be open yet.
	eventually(t, "the apply is sent after each restart", timeout, func() bool {
		w.restart()
		must(t, w.apply(w.client, w.object(w.desired), true))
		return w.requests.Load() == 0
	})
}
