// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The cache reports what it holds through metrics, its Contents method and the log. r.gauge returns
// the metric wherry_cache_<name> for ConfigMaps. The tests use a fake clock.

// startBusyCache starts a cache of three objects in two namespaces. In each namespace it causes
// three reads, and one decoding, skipped write, unconfirmed write and read from the server.
func startBusyCache(t *testing.T) (r *rig, lastEvent time.Time) {
	opts := cache.Options{DefaultNamespaces: namespaceSet("a", "b"), DefaultPacked: new(true)}
	r = start(t, opts, configMap("b", "m"), configMap("b", "n"))
	r.fillCache()
	time.Sleep(time.Second)
	r.server.Put(configMap("a", "m"))
	synctest.Wait()
	lastEvent = time.Now()

	r.server.Hold("configmaps") // pauses the watch
	for _, namespace := range []string{"a", "b"} {
		const asUnstructured = false
		r.get(namespace, "m", client.UnsafeDisableDeepCopy)
		r.extended().CurrentObject(configMapKind, asUnstructured, key(namespace, "m")).CountSkipped()
		r.mustCreate(cm(namespace, "new"))
		r.get(namespace, "new")
	}
	return r, lastEvent
}

// Contents sums up the namespaces of one cache. Metrics sum up all caches of the process.
func TestMetricsAndContentsCoverAllNamespacesAndCaches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const caches = 2
		const informers = 2 * caches // one for each namespace
		var r *rig
		totalBytes := 0

		for range caches {
			var lastEvent time.Time
			r, lastEvent = startBusyCache(t)

			got := r.contents()[0]
			expect.Equal(t, "contents", got, cache.KindContents{
				Kind: "ConfigMap", Form: "typed", Synced: true, Packed: true, PackedObjects: 3,
				Objects: 3, SkippedWrites: 2, LastEvent: lastEvent,
				Bytes: got.Bytes, // compared with the metric below
			})
			timestamp := r.gauge("last_event_timestamp_seconds")
			expect.Equal(t, "last_event_timestamp_seconds", int64(timestamp), lastEvent.Unix())
			totalBytes += got.Bytes
		}

		for name, want := range map[string]int{
			"objects":                3 * caches,
			"bytes":                  totalBytes,
			"reads_total":            3 * informers,
			"relists_total":          informers,
			"live_reads_total":       informers,
			"skipped_writes_total":   informers,
			"unpacked_objects_total": informers,
			"unconfirmed_writes":     informers,
			"stuck":                  1, // a flag, not a sum
		} {
			expect.Equal(t, name, r.gauge(name), float64(want))
		}
	})
}

// Contents is sorted by kind and form, and includes a kind that cannot be listed, with its error.
func TestContentsAreSortedAndTellOfFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scheme := widgetScheme()
		metav1.AddToGroupVersion(scheme, widgetKind.GroupVersion())
		r := start(t, cache.Options{DefaultNamespaces: namespaceSet("a", "b"), Scheme: scheme})
		r.failIn("widgets", "b")

		// Start three informers, in the reverse of the expected order.
		r.wantErrors("out of order", r.cache.Get(r.timeout(time.Second), key("b", "w"), &Widget{}))
		r.wantNoSyncWithin(time.Second)
		err := r.cache.Get(t.Context(), key("a", "m"), emptyConfigMap(apiutil.Unstructured))
		r.must(client.IgnoreNotFound(err))
		r.informer(emptyConfigMap(apiutil.Metadata))

		type entry struct {
			Kind, Form      string
			Synced, Failing bool
		}
		var got []entry
		for _, kind := range r.contents() {
			expect.Equal(t, "LastEvent of "+kind.Kind, kind.LastEvent, time.Time{})
			failing := strings.Contains(kind.Error, "out of order")
			got = append(got, entry{Kind: kind.Kind, Form: kind.Form, Synced: kind.Synced, Failing: failing})
		}
		expect.Equal(t, "contents", got, []entry{
			{Kind: "ConfigMap", Form: "metadata", Synced: true},
			{Kind: "ConfigMap", Form: "unstructured", Synced: true},
			{Kind: "Widget.example.com", Form: "typed", Failing: true},
		})
		expect.Equal(t, "form, group, kind and version of each series", r.metricLabels("objects"), []string{
			"metadata", "", "ConfigMap", "v1",
			"typed", "example.com", "Widget", "v1",
			"unstructured", "", "ConfigMap", "v1",
		})
	})
}

// The size of decoded objects is estimated from a sample. Packed objects, which are stored encoded,
// are all counted, so that a single large one is not missed.
func TestSizeIsThatOfTheEncodedObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const objects = 40 // more than the sample
		const dataBytes, maxOverhead = 400_000, 20_000
		dataOfSize := func(size int) map[string]any { return data("k", strings.Repeat("x", size)) }
		decoded := start(t, cache.Options{DefaultPacked: new(false)})
		packed := start(t, cache.Options{DefaultPacked: new(true)})
		for i := range objects {
			decoded.server.Put(configMap("a", fmt.Sprint(i), dataOfSize(dataBytes/objects)))
			packed.server.Put(configMap("a", fmt.Sprint(i)))
		}
		packed.server.Put(configMap("a", "outlier", dataOfSize(dataBytes)))

		packed.fillCache()
		decoded.fillCache()
		decoded.informer(emptyConfigMap(apiutil.Unstructured))

		for _, got := range append(decoded.contents(), packed.contents()...) {
			if got.Bytes < dataBytes || got.Bytes >= dataBytes+maxOverhead {
				t.Errorf("got %+v, want Bytes in [%d, %d)", got, dataBytes, dataBytes+maxOverhead)
			}
		}
	})
}

// largeCacheBytes is the size at which the cache warns of an informer that a mere read has started.
const largeCacheBytes = 10_000_000

// hugeWidget claims to have that size.
type hugeWidget struct{ Widget }

func (*hugeWidget) Size() int { return largeCacheBytes }

func (w *hugeWidget) DeepCopyObject() runtime.Object {
	return &hugeWidget{*w.Widget.DeepCopyObject().(*Widget)}
}

// An index shows that the program caches the kind on purpose, so it prevents the warning.
func TestFirstReadLogsALargeKindWithoutAnIndex(t *testing.T) {
	runWithAndWithout(t, "an index", func(t *testing.T, indexed bool) {
		scheme := runtime.NewScheme()
		scheme.AddKnownTypeWithName(widgetKind, &hugeWidget{})
		readLog := logged()
		r := start(t, cache.Options{Scheme: scheme}, widgetEvery("w", "1h"))
		wantWarnings := 1
		if indexed {
			r.must(r.cache.IndexField(t.Context(), &hugeWidget{}, "name", indexByName))
			wantWarnings = 0
		}

		for _, read := range []string{"first", "second"} {
			r.must(r.cache.Get(t.Context(), key("a", "w"), &hugeWidget{}))

			warnings := strings.Count(readLog(), "has started a large cache")
			expect.Equal(t, "warnings after the "+read+" read", warnings, wantWarnings)
			time.Sleep(time.Minute)
		}
	})
}

// A kind that grows large later is logged too, unless the program has asked for its informer.
func TestLargeCacheIsLoggedOnce(t *testing.T) {
	runWithAndWithout(t, "GetInformer", func(t *testing.T, requested bool) {
		readLog := logged()
		r := start(t, cache.Options{}, configMap("a", "small"))
		r.get("a", "small")
		wantWarnings := 1
		if requested {
			r.informer(&corev1.ConfigMap{})
			wantWarnings = 0
		}
		synctest.Wait()
		expect.Equal(t, "log of a small cache", readLog(), "")

		r.server.Put(configMap("b", "large", data("k", strings.Repeat("x", largeCacheBytes))))
		time.Sleep(time.Minute)

		warnings := strings.Count(readLog(), `"objects"=2 "megabytes"=10 "advice"=`)
		expect.Equal(t, "warnings", warnings, wantWarnings)
	})
}

// The report of unreadable objects is limited across all namespaces, with one short line for each.
func TestFirstUnreadableObjectsAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const maxNamed, maxLineLength = 20, 500
		transformErr := errors.New("two\nlines" + strings.Repeat(".", maxLineLength))
		r := start(t, cache.Options{
			DefaultNamespaces: namespaceSet("a", "b"),
			DefaultTransform:  func(any) (any, error) { return nil, transformErr },
		})
		for i := range maxNamed/2 + 1 {
			r.server.Put(configMap("a", fmt.Sprint(i)))
			r.server.Put(configMap("b", fmt.Sprint(i)))
		}

		expect.ErrorIs(t, "List", r.tryList(), transformErr)

		lines := strings.Split(r.contents()[0].Unreadable, "\n")
		expect.Equal(t, "lines", len(lines), maxNamed)
		expect.Equal(t, "length of the last line", len(lines[len(lines)-1]), maxLineLength)
		expect.Equal(t, "unreadable_object", r.gauge("unreadable_object"), maxNamed)
	})
}
