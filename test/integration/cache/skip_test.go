// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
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
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
)

var (
	skipSeed   = flag.Uint64("skip.seed", 1, "seed of TestSkippedWritesChangeNothing")
	skipWrites = flag.Int("skip.writes", 500, "how many skipped writes TestSkippedWritesChangeNothing checks without -short")
)

// The API server is the judge: it gets each write that was skipped, and must leave the object as it is.
func TestSkippedWritesChangeNothing(t *testing.T) {
	wanted, afterRestart := *skipWrites, 0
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
	loseAnswer            atomic.Bool  // of the next request
	skipped, afterRestart int
}

var errAnswerLost = errors.New("the answer was lost")

func (w *skipWriter) restart() {
	counting := rest.CopyConfig(config)
	counting.WarningHandler = rest.NoWarnings{}
	counting.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return promhttp.RoundTripperFunc(func(r *http.Request) (*http.Response, error) {
			w.requests.Add(1)
			answer, err := next.RoundTrip(r)
			if err == nil && w.loseAnswer.Swap(false) {
				return nil, errors.Join(errAnswerLost, answer.Body.Close())
			}
			return answer, err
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
	if u.Object["spec"] == nil && u.Object["status"] != nil {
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

// age makes the entries of managedFields an hour older. Their times have whole seconds, so that a write which renews one
// would seem to change nothing in this quick test.
func (w *skipWriter) age() {
	obj := w.cached()
	before, entries := w.inForm(obj), obj.GetManagedFields()
	for n, entry := range entries {
		if entry.Time != nil {
			entries[n].Time = new(metav1.NewTime(entry.Time.Add(-time.Hour)))
		}
	}
	obj.SetManagedFields(entries)
	must(w.t, live.Patch(w.t.Context(), obj, client.MergeFrom(before)))
}

// The ways in which the operator writes.
const (
	byUpdate = iota
	byPatch
	byApply
)

func (w *skipWriter) reconcile() {
	if w.random.IntN(3) == 0 {
		w.age()
	}
	style := min(w.random.IntN(8), byApply)
	w.writeAndJudge(style)
	w.writeAndJudge(style)
}

// writeAndJudge makes one write. If that is skipped, the server gets it too, and must give the same answer.
func (w *skipWriter) writeAndJudge(style int) {
	ctx, before, requests := w.t.Context(), w.cached(), w.requests.Load()
	write := func(skip client.SkipUnchanged) (client.Object, error) {
		obj, desired := w.inForm(before), w.object(w.desired)
		switch style {
		case byUpdate:
			obj.SetLabels(desired.GetLabels())
			return obj, w.client.Update(ctx, obj, skip)
		case byPatch:
			obj.SetLabels(desired.GetLabels())
			return obj, w.client.Patch(ctx, obj, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), skip)
		}
		return desired, w.apply(w.client, desired, skip)
	}
	answer, err := write(true)
	if w.requests.Load() > requests {
		return
	}
	judged, refusal := write(false)
	if err != nil || refusal != nil || w.requests.Load() == requests || !equality.Semantic.DeepEqual(w.inForm(answer), w.inForm(judged)) {
		w.t.Fatalf("style %d: the write of\n%v\nwas skipped with %v and\n%v\nbut the server answers %v and\n%v", style, w.object(w.desired), err, answer, refusal, judged)
	}
	if w.skipped++; requests == 0 && style == byApply {
		w.afterRestart++
	}
}

// Some applies change nothing but the time in managedFields, and so nothing at all until the next second.
func TestApplyIsJudgedInTheNextSecond(t *testing.T) {
	for template, skips := range map[string]bool{
		`metadata: {name: one, labels: {}}, apiVersion: example.com/v1, kind: Widget, spec: {size: 1}`: false,
		`metadata: {name: one}, apiVersion: example.com/v1, kind: Widget, spec: {size: 1}, status: {}`: false,
		`metadata: {name: one}, apiVersion: v1, kind: Secret, stringData: {a: a}`:                      true,
	} {
		t.Run(template, func(t *testing.T) {
			t.Parallel()
			w := &skipWriter{t: t, template: template, cluster: start(t, config), namespace: namespace(t)}
			w.restart()
			for range 3 {
				for range 3 {
					w.writeAndJudge(byApply)
				}
				time.Sleep(time.Second) // for the server's clock
			}
			if skips && w.skipped == 0 {
				t.Error("the apply is never skipped")
			}
		})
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
	eventually(t, timeout, "the apply is sent after each restart", func() bool {
		w.restart()
		must(t, w.apply(w.client, w.object(w.desired), true))
		return w.requests.Load() == 0
	})
}
