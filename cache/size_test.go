// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A resource.Quantity stores its text when it is measured, which would race with every reader.
func TestScrapeDoesNotWriteToCachedObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spec := map[string]any{"spec": map[string]any{
			"volumes": []any{map[string]any{"name": "v", "emptyDir": map[string]any{"sizeLimit": "64Mi"}}},
		}}
		r := start(t, cache.Options{DefaultPacked: new(false)},
			object(corev1.SchemeGroupVersion.WithKind("Pod"), "a", "one", spec))
		r.informer(&corev1.Pod{})
		var cached corev1.Pod
		r.must(r.client.Get(t.Context(), key("a", "one"), &cached, client.UnsafeDisableDeepCopy))
		before := cached.DeepCopy()

		r.gauge("bytes")

		expect.Equal(t, "the cached pod is unchanged", reflect.DeepEqual(&cached, before), true)
	})
}

// A measuredObject calls a function whenever the cache encodes it to learn its size.
type measuredObject struct {
	metav1.Object
	onMeasure func()
}

func (m measuredObject) MarshalJSON() ([]byte, error) {
	m.onMeasure()
	return json.Marshal(m.Object)
}

// callWhenMeasured returns a transform that makes each object a measuredObject.
func callWhenMeasured(onMeasure func()) toolscache.TransformFunc {
	return func(in any) (any, error) {
		return measuredObject{Object: in.(metav1.Object), onMeasure: onMeasure}, nil
	}
}

// A scrape measures decoded objects again only after many events, or after ten minutes.
func TestScrapeReusesItsSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const namespaces, perNamespace, largeSize = 60, 3, 100_000
		var measured atomic.Int32
		opts := cache.Options{
			DefaultNamespaces: namespaceSet(),
			DefaultTransform:  callWhenMeasured(func() { measured.Add(1) }),
		}
		var objects []map[string]any
		for i := range namespaces * perNamespace {
			namespace := fmt.Sprint("n", i/perNamespace)
			opts.DefaultNamespaces[namespace] = cache.Config{}
			objects = append(objects, configMap(namespace, fmt.Sprint(i)))
		}
		r := start(t, opts, objects...)
		r.informer(&corev1.ConfigMap{})
		measuredByScrape := func() int {
			synctest.Wait()
			r.gauge("bytes")
			return int(measured.Swap(0))
		}

		expect.Equal(t, "objects measured at first", measuredByScrape(), len(objects))
		expect.Equal(t, "objects measured without events", measuredByScrape(), 0)

		for i := range perNamespace {
			r.server.Put(configMap("n0", fmt.Sprint(i), data("k", strings.Repeat("x", largeSize))))
		}
		expect.Equal(t, "objects measured after one namespace grew", measuredByScrape(), perNamespace)
		wantBelow(t, "the growth, which the metric must include", perNamespace*largeSize, r.gauge("bytes"))

		time.Sleep(11 * time.Minute)
		expect.Equal(t, "objects measured after ten minutes", measuredByScrape(), len(objects))
	})
}

// Measuring only observes, so a type that cannot be encoded must not end the program.
func TestMeasuringSurvivesAPanicInAUsersType(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := cache.Options{DefaultTransform: callWhenMeasured(func() { panic("read-only type") })}
		r := start(t, opts, configMap("a", "one"))
		r.informer(&corev1.ConfigMap{})

		expect.Equal(t, "objects on the debug page", r.contents()[0].Objects, 1)
		expect.Equal(t, "objects in the metrics", r.gauge("objects"), 1)
	})
}

// A kind can have both packed and decoded objects. The decoded ones are then sampled too.
func TestScrapeSamplesTheDecodedObjectsOfAPackedKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const total, sampleSize, scrapes = 200, 32, 20
		var measured atomic.Int32
		keepDecoded := callWhenMeasured(func() { measured.Add(1) })
		keepHalfDecoded := func(in any) (any, error) {
			if in.(metav1.Object).GetNamespace() == "packed" {
				return in, nil
			}
			return keepDecoded(in)
		}
		var objects []map[string]any
		for i := range total / 2 {
			objects = append(objects, configMap("packed", fmt.Sprint(i)), configMap("decoded", fmt.Sprint(i)))
		}
		r := start(t, cache.Options{DefaultPacked: new(true), DefaultTransform: keepHalfDecoded}, objects...)
		r.informer(&corev1.ConfigMap{})
		synctest.Wait()

		for range scrapes {
			r.gauge("bytes")
		}

		expect.Equal(t, "measured objects", measured.Load(), sampleSize)
	})
}
