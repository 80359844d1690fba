// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	goruntime "runtime"
	"slices"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In controller-runtime, a read returns a deep copy of an object in client-go's informer. A program
// can tell more of that copy than its values: its slices have no spare capacity, so two appends to
// one field are independent, and it shares no mutable memory with any other object.

// A copiedKind is a kind in the form in which the cache holds it.
type copiedKind struct {
	gvk      schema.GroupVersionKind
	resource string
	object   client.Object
	list     client.ObjectList
	inJSON   bool // the program's rest.Config asks for JSON
}

func copiedKinds() map[string]copiedKind {
	podKind := corev1.SchemeGroupVersion.WithKind("Pod")
	untyped, untypedList := ofKind(&unstructured.Unstructured{}, &unstructured.UnstructuredList{}, widgetKind)
	return map[string]copiedKind{
		"pod":             {gvk: podKind, resource: "pods", object: &corev1.Pod{}, list: &corev1.PodList{}},
		"pod in JSON":     {gvk: podKind, resource: "pods", object: &corev1.Pod{}, list: &corev1.PodList{}, inJSON: true},
		"custom resource": {gvk: widgetKind, resource: "widgets", object: &podWidget{}, list: &podWidgetList{}},
		"unstructured":    {gvk: widgetKind, resource: "widgets", object: untyped, list: untypedList},
	}
}

// withListsOfThree returns the object a/one. Decoders allocate four elements for each of its lists.
func withListsOfThree(kind schema.GroupVersionKind, label string) map[string]any {
	three := []any{"example.com/a", "example.com/b", "example.com/c"}
	container := map[string]any{"name": "main", "args": three, "securityContext": map[string]any{"privileged": true}}
	spec := map[string]any{"containers": []any{container, container, container}}
	return object(kind, "a", "one", labelled("step", label), map[string]any{"finalizers": three, "spec": spec})
}

func TestReadsAreLikeDeepCopiesFromClientGo(t *testing.T) {
	settings := map[string]cache.Options{
		"default":               {},
		"packed":                packAll,
		"not packed":            {DefaultPacked: new(false)},
		"transformed":           packAsProtobuf,
		"without managedFields": {DefaultTransform: cache.TransformStripManagedFields()},
	}
	for name, kind := range copiedKinds() {
		t.Run(name, func(t *testing.T) {
			runCases(t, settings, func(t *testing.T, opts cache.Options) {
				c := startCopyComparison(t, kind, opts)
				c.compareReads("of an object that is not decoded")

				c.handle(c.informer(kind.object), toolscache.ResourceEventHandlerFuncs{
					AddFunc: func(obj any) { c.others = append(c.others, obj) },
				})
				synctest.Wait()
				c.compareReads("of an object that a handler holds")

				for range frequentReads {
					c.compareReads("of an object that is read often")
				}

				c.server.Hold(kind.resource)
				written := kind.object.DeepCopyObject().(client.Object)
				written.SetNamespace("a")
				written.SetName("one")
				c.mustPatch(written, `{"metadata":{"labels":{"step":"written"}}}`)
				late := c.readInEachWay()
				c.server.Release(kind.resource)
				synctest.Wait()
				c.compare("of an own write whose event is late", late)
			})
		})
	}
}

// A copyComparison has a cache and an informer of client-go for the same kind.
type copyComparison struct {
	*rig
	kind      copiedKind
	reference toolscache.Store
	others    []any // the objects that earlier reads have returned, or that a handler has got
}

func startCopyComparison(t *testing.T, kind copiedKind, opts cache.Options) *copyComparison {
	scheme := withPodWidgets().Scheme
	r := &rig{T: t, server: servertest.New()}
	r.must(corev1.AddToScheme(scheme))
	metav1.AddToGroupVersion(scheme, widgetKind.GroupVersion())
	r.server.Put(withListsOfThree(kind.gvk, "created"))

	config := r.server.Config()
	if !kind.inJSON {
		config.ContentType = ""
	}
	opts.Scheme, opts.Mapper, opts.HTTPClient = scheme, r.server.Mapper(), &http.Client{Transport: protobufServer{r.server}}
	var err error
	r.cache, err = cache.New(config, opts)
	r.must(err)
	r.client, err = client.New(r.server.Config(), client.Options{
		Scheme: scheme, Mapper: r.server.Mapper(), HTTPClient: r.server.HTTPClient(),
		Cache: &client.CacheOptions{Reader: r.cache, Unstructured: true, EnableReadYourWritesConsistency: new(true)},
	})
	r.must(err)
	r.start()
	r.informer(kind.object)

	return &copyComparison{rig: r, kind: kind, reference: r.startClientGoInformer(kind, scheme)}
}

func (r *rig) startClientGoInformer(kind copiedKind, scheme *runtime.Scheme) toolscache.Store {
	config := r.server.Config()
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	if _, isUnstructured := kind.object.(*unstructured.Unstructured); isUnstructured {
		config = dynamic.ConfigFor(config)
	}
	config.GroupVersion, config.APIPath = new(kind.gvk.GroupVersion()), "/apis"
	if kind.gvk.Group == "" {
		config.APIPath = "/api"
	}
	restClient, err := rest.RESTClientFor(config)
	r.must(err)

	source := toolscache.NewListWatchFromClient(restClient, kind.resource, "", fields.Everything())
	informer := toolscache.NewSharedIndexInformer(source, kind.object, 0, nil)
	// client-go's default handler shares a timer between all reflectors, which synctest forbids.
	r.must(informer.SetWatchErrorHandlerWithContext(func(context.Context, *toolscache.Reflector, error) {}))
	go informer.RunWithContext(r.Context())
	synctest.Wait()
	return informer.GetStore()
}

// readInEachWay returns the object as each sort of read copies it, by the name of the read.
func (c *copyComparison) readInEachWay() map[string]client.Object {
	results := map[string]client.Object{}
	read := func(form string, obj client.Object, list client.ObjectList) {
		goruntime.GC() // or else a read might copy an object that has just been decoded
		c.must(c.client.Get(c.Context(), key("a", "one"), obj))
		goruntime.GC()
		c.must(c.client.List(c.Context(), list))
		items, err := meta.ExtractList(list)
		c.must(err)
		results[form+"Get"], results[form+"List"] = obj, items[0].(client.Object)
	}

	read("", c.kind.object.DeepCopyObject().(client.Object), c.kind.list.DeepCopyObject().(client.ObjectList))
	metadata, metadataList := ofKind(&metav1.PartialObjectMetadata{}, &metav1.PartialObjectMetadataList{}, c.kind.gvk)
	read("metadata ", metadata, metadataList)
	return results
}

func (c *copyComparison) compareReads(situation string) { c.compare(situation, c.readInEachWay()) }

// compare checks the results of reads against a deep copy from client-go's informer.
func (c *copyComparison) compare(situation string, results map[string]client.Object) {
	stored, exists, err := c.reference.GetByKey("a/one")
	if err != nil || !exists {
		c.Fatalf("client-go's informer lacks the object: %v", err)
	}
	want := stored.(client.Object).DeepCopyObject().(client.Object)
	want.GetObjectKind().SetGroupVersionKind(c.kind.gvk)

	for read, got := range results {
		what := read + " " + situation
		if _, onlyMetadata := got.(*metav1.PartialObjectMetadata); onlyMetadata {
			expect.Equal(c, what+": finalizers", got.GetFinalizers(), want.GetFinalizers())
			expect.Equal(c, what+": labels", got.GetLabels(), want.GetLabels())
		} else {
			expect.Equal(c, what, got, want)
		}

		memory := memoryOf(got)
		expect.Equal(c, what+": slices with spare capacity", memory.spare, memoryOf(want).spare)
		for _, other := range c.others {
			expect.Equal(c, what+": shared memory", memory.sharedWith(memoryOf(other)), nil)
		}
		c.others = append(c.others, got)
	}
}

// mutableMemory describes the maps, slices and pointers in the exported fields of an object.
type mutableMemory struct {
	paths map[uintptr]string // by address
	spare []string           // the paths of the slices that have spare capacity
}

func memoryOf(obj any) *mutableMemory {
	m := &mutableMemory{paths: map[uintptr]string{}}
	m.add(reflect.ValueOf(obj), "")
	slices.Sort(m.spare)
	return m
}

func (m *mutableMemory) add(v reflect.Value, path string) {
	switch v.Kind() {
	case reflect.Interface:
		m.add(v.Elem(), path)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				m.add(value, path+"."+field.Name)
			}
		}
	case reflect.Pointer:
		if !v.IsNil() {
			m.paths[v.Pointer()] = path
			m.add(v.Elem(), path)
		}
	case reflect.Slice, reflect.Map:
		if v.Kind() == reflect.Slice && v.Cap() > v.Len() {
			m.spare = append(m.spare, path)
		}
		for key, element := range v.Seq2() {
			m.paths[v.Pointer()] = path
			m.add(element, fmt.Sprintf("%s[%v]", path, key))
		}
	}
}

func (m *mutableMemory) sharedWith(other *mutableMemory) (paths []string) {
	for address, path := range m.paths {
		if _, isShared := other.paths[address]; isShared {
			paths = append(paths, path)
		}
	}
	return paths
}
