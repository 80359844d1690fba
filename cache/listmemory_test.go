// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	goruntime "runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that ordinary ways of listing don't make the cache keep a kind decoded, or hold
// it twice. Each logs its figures.

func inMiB(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

func settingsText(seed, size int) string {
	var text strings.Builder
	for i := 0; text.Len() < size; i++ {
		fmt.Fprintf(&text, "section_%d.option_%d = value-%d\n", i/10, i%10, (i*7+seed)%13)
	}
	return text.String()
}

// Each reconcile lists the ConfigMaps of its own namespace, and runs twice at the start.
func TestListsByNamespaceKeepTextCompressed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const namespaces, each, size = 100, 5, 20_000
		r := prepare(t, packAsProtobuf)
		for n := range namespaces * each {
			r.server.Put(configMap(fmt.Sprint("n", n/each), fmt.Sprint(n), data("k", settingsText(n, size))))
		}
		empty := liveHeapBytes()
		r.start()
		r.informer(&corev1.ConfigMap{})
		synctest.Wait()
		idle := liveHeapBytes()

		for range 2 {
			for n := range namespaces {
				r.list(client.InNamespace(fmt.Sprint("n", n)))
			}
		}
		added := liveHeapBytes() - idle
		t.Logf("idle %s, added %s", inMiB(idle-empty), inMiB(added))
		expect.Equal(t, "the Lists keep less than a tenth of the text", added < namespaces*each*size/10, true)
	})
}

func templateSpec(seed int) map[string]any {
	var env []any
	for i := range 25 {
		env = append(env, map[string]any{"name": fmt.Sprint("VARIABLE_", i), "valueFrom": map[string]any{
			"secretKeyRef": map[string]any{"name": fmt.Sprint("secret-", seed), "key": fmt.Sprint("key-", i)}}})
	}
	container := map[string]any{"name": "main", "image": "example.com/app:1", "env": env}
	return map[string]any{"spec": map[string]any{"containers": []any{container}}}
}

type podWidget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              corev1.PodSpec `json:"spec"`
}

type podWidgetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []podWidget `json:"items"`
}

func startWithTemplates(t *testing.T, count int, typed bool) (r *rig, newList func() client.ObjectList) {
	r = prepare(t, withPodWidgets())
	for n := range count {
		r.server.Put(object(widgetKind, "a", fmt.Sprint(n), templateSpec(n)))
	}
	r.start()
	untyped, _ := ofKind(&unstructured.Unstructured{}, &unstructured.UnstructuredList{}, widgetKind)
	if typed {
		r.informer(&podWidget{})
		newList = func() client.ObjectList { return &podWidgetList{} }
	} else {
		r.informer(untyped)
		newList = func() client.ObjectList {
			_, list := ofKind(&unstructured.Unstructured{}, &unstructured.UnstructuredList{}, widgetKind)
			return list
		}
	}
	synctest.Wait()
	return r, newList
}

// One List of a custom resource, as for an inventory at the start.
func TestOneListHoldsEachObjectOnce(t *testing.T) {
	runWithAndWithout(t, "a Go type", func(t *testing.T, typed bool) {
		r, newList := startWithTemplates(t, 600, typed)
		idle := liveHeapBytes()

		list := newList()
		allocated := bytesAllocatedBy(func() { r.must(r.cache.List(t.Context(), list)) })
		time.Sleep(time.Minute)
		held := liveHeapBytes() - idle
		copied := list.DeepCopyObject()
		oneCopy := liveHeapBytes() - idle - held
		goruntime.KeepAlive(list)
		goruntime.KeepAlive(copied)

		t.Logf("packed %v, allocated %s, held a minute later %s, a deep copy %s",
			r.contents()[0].Packed, inMiB(int64(allocated)), inMiB(held), inMiB(oneCopy))
		expect.Equal(t, "the List costs less than 1.7 deep copies", held < oneCopy*17/10, true)
	})
}

// A metrics collector lists a custom resource on each scrape.
func TestListEveryFifteenSecondsKeepsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, newList := startWithTemplates(t, 300, true)
		idle := liveHeapBytes()
		time.Sleep(2500 * time.Millisecond)

		var samples []string
		var most int64
		for step := range 18 {
			if step%3 == 0 {
				r.must(r.cache.List(t.Context(), newList()))
			}
			added := liveHeapBytes() - idle
			samples, most = append(samples, inMiB(added)), max(most, added)
			time.Sleep(5 * time.Second)
		}
		t.Log("added, every 5 s:", samples)
		expect.Equal(t, "the kind stays packed", most < 500_000, true)
	})
}

func largePod(n int) *corev1.Pod {
	pod := &corev1.Pod{Namespace: "a", Name: fmt.Sprint(n), Labels: map[string]string{"app": "web"}}
	container := corev1.Container{Name: "main"}
	for i := range 70 {
		container.Env = append(container.Env, corev1.EnvVar{Name: fmt.Sprint("SOME_VARIABLE_", i), ValueFrom: &corev1.EnvVarSource{
			SecretKeyRef: &corev1.SecretKeySelector{Name: "the-settings-of-this-application", Key: fmt.Sprint("key-", i)}}})
	}
	pod.Spec.Containers = []corev1.Container{container}
	return pod
}

// A predicate that tidies up its object breaks the rules, but reads of a built-in kind don't show it.
func TestListOfABuiltInKindIgnoresAHandlersChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, packAsProtobuf)
		r.server.Put(largePod(0))
		var held *corev1.Pod
		r.handle(r.informer(&corev1.Pod{}), toolscache.ResourceEventHandlerFuncs{
			AddFunc: func(obj any) { held = obj.(*corev1.Pod); clear(held.Labels) },
		})
		synctest.Wait()

		for _, which := range []string{"first", "second"} {
			var pods corev1.PodList
			r.must(r.cache.List(t.Context(), &pods))
			expect.Equal(t, "label in the "+which+" List", pods.Items[0].Labels["app"], "web")
		}
		goruntime.KeepAlive(held)
	})
}

func TestFirstListOfLargePodsCopiesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, packAsProtobuf)
		for n := range 100 {
			r.server.Put(largePod(n))
		}
		r.informer(&corev1.Pod{})
		synctest.Wait()
		liveHeapBytes()
		list := func() { r.must(r.cache.List(t.Context(), &corev1.PodList{})) }
		first, second := bytesAllocatedBy(list), bytesAllocatedBy(list)
		t.Logf("pod of %d bytes: first List %d kB, second %d kB", largePod(0).Size(), first/1000, second/1000)
		expect.Equal(t, "the first List allocates about as much as the second", first < second*5/4, true)
	})
}

func (w *podWidget) DeepCopyInto(out *podWidget) {
	out.TypeMeta = w.TypeMeta
	w.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	w.Spec.DeepCopyInto(&out.Spec)
}

func (w *podWidget) DeepCopyObject() runtime.Object {
	out := &podWidget{}
	w.DeepCopyInto(out)
	return out
}

func (l *podWidgetList) DeepCopyObject() runtime.Object {
	out := &podWidgetList{Items: make([]podWidget, len(l.Items))}
	for i := range l.Items {
		l.Items[i].DeepCopyInto(&out.Items[i])
	}
	return out
}

func withPodWidgets() cache.Options {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(widgetKind, &podWidget{})
	scheme.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("WidgetList"), &podWidgetList{})
	return cache.Options{Scheme: scheme}
}

// Each decoding allocates all strings, so workers that list many medium ones would need far more
// memory than with controller-runtime, whose copies share them. So does a cache that doesn't pack.
func TestHeldListsOfMediumStringsNeedNoMoreMemory(t *testing.T) {
	heapWithLists := func(packed *bool) (heap int64) {
		synctest.Test(t, func(t *testing.T) {
			r := prepare(t, cache.Options{DefaultPacked: packed})
			for n := range 200 {
				var rules []any
				for i := range 50 {
					rules = append(rules, settingsText(n+i, 170)[:170])
				}
				r.server.Put(object(widgetKind, "a", fmt.Sprint(n), map[string]any{"rules": rules}))
			}
			empty := liveHeapBytes()
			r.start()

			var held []client.ObjectList
			for range 4 {
				_, list := ofKind(&unstructured.Unstructured{}, &unstructured.UnstructuredList{}, widgetKind)
				r.must(r.cache.List(t.Context(), list))
				held = append(held, list)
				heap = liveHeapBytes() - empty
			}
			goruntime.KeepAlive(held)
		})
		return heap
	}

	if got, unpacked := heapWithLists(nil), heapWithLists(new(false)); got > unpacked*115/100 {
		t.Errorf("four held Lists take %s, want at most 1.15 times the %s without packing", inMiB(got), inMiB(unpacked))
	}
}

// A program asks for packing to save the memory of large objects, so an ordinary start must not
// decode them all.
func TestListsByNamespaceKeepLargeCustomResourcesCompressed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const namespaces, size = 40, 50_000
		r := prepare(t, packAll)
		for n := range namespaces {
			var lines []any
			for line := range strings.Lines(settingsText(n, size)) {
				lines = append(lines, line)
			}
			r.server.Put(object(widgetKind, fmt.Sprint("n", n), "one", map[string]any{"lines": lines}))
		}
		r.start()
		untyped, _ := ofKind(&unstructured.Unstructured{}, &unstructured.UnstructuredList{}, widgetKind)
		r.informer(untyped)
		idle := liveHeapBytes()

		for n := range 2 * namespaces {
			_, list := ofKind(&unstructured.Unstructured{}, &unstructured.UnstructuredList{}, widgetKind)
			r.must(r.cache.List(t.Context(), list, client.InNamespace(fmt.Sprint("n", n/2))))
		}

		if added := liveHeapBytes() - idle; added > namespaces*size/4 {
			t.Errorf("the Lists keep %s, want less than a quarter of the kind's %s", inMiB(added), inMiB(namespaces*size))
		}
	})
}

// The same holds for small objects, because the program's memory limit may rely on their packing.
func TestListsByNamespaceKeepAKindThatIsPackedOnRequestCompressed(t *testing.T) {
	runWithAndWithout(t, "a Go type", func(t *testing.T, typed bool) {
		const namespaces, each = 50, 5
		opts := withPodWidgets()
		opts.DefaultPacked = new(true)
		r := prepare(t, opts)
		for n := range namespaces * each {
			r.server.Put(object(widgetKind, fmt.Sprint("n", n/each), fmt.Sprint(n), templateSpec(n)))
		}
		obj, emptyList := ofKind(&unstructured.Unstructured{}, &unstructured.UnstructuredList{}, widgetKind)
		if typed {
			obj, emptyList = &podWidget{}, &podWidgetList{}
		}
		r.start()
		r.informer(obj)
		idle := liveHeapBytes()

		for n := range 2 * namespaces {
			list := emptyList.DeepCopyObject().(client.ObjectList)
			r.must(r.cache.List(t.Context(), list, client.InNamespace(fmt.Sprint("n", n/2))))
		}

		const limit = namespaces * each * 2000 // a decoded object takes at least three times as much
		if added := liveHeapBytes() - idle; added > limit {
			t.Errorf("the Lists keep %s, want at most %s", inMiB(added), inMiB(limit))
		}
	})
}
