// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"errors"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/cache/packed"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var errBroken = errors.New("broken")

var configMapKind = &packed.Kind{
	GroupVersionKind: corev1.SchemeGroupVersion.WithKind("ConfigMap"),
	Type:             reflect.TypeFor[*corev1.ConfigMap](),
}

// fixture is a Store of ConfigMaps with field indexes on the data keys "x" and "y".
type fixture struct {
	store   *Store
	indexer *countingIndexer
	version int // the resourceVersion of the last put
	log     string
}

// newFixture returns an empty store. Its indexes are added in the two possible ways: "x" comes with
// the Indexer, as from a user's informer, and "y" is added to the store.
func newFixture() *fixture {
	indexers := indexByData("x")
	indexers[toolscache.NamespaceIndex] = toolscache.MetaNamespaceIndexFunc
	f := &fixture{indexer: &countingIndexer{
		Indexer:  toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, indexers),
		afterGet: func() {},
	}}

	logger := funcr.New(func(_, line string) { f.log += line }, funcr.Options{})
	f.store = New(f.indexer, configMapKind.GroupVersionKind, true /* namespaced */, logger)
	if err := f.store.AddIndexers(FieldIndex("y", valuesOfY)); err != nil {
		panic(err)
	}
	return f
}

// valuesOfY is the index function of "y". It splits "1_2" into two values, and panics for "panic".
func valuesOfY(obj client.Object) []string {
	value := obj.(*corev1.ConfigMap).Data["y"]
	if value == "panic" {
		panic("no value")
	}
	return strings.Split(value, "_")
}

// indexByData returns a field index on a data key. Its values have namespace prefixes, as in
// controller-runtime.
func indexByData(key string) toolscache.Indexers {
	return toolscache.Indexers{"field:" + key: func(obj any) ([]string, error) {
		if c, ok := obj.(*corev1.ConfigMap); ok {
			return []string{"__all_namespaces/" + c.Data[key], c.Namespace + "/" + c.Data[key]}, nil
		}
		return nil, nil
	}}
}

// put adds or replaces objects, and advances the store's version for each.
func (f *fixture) put(objects ...metav1.Object) {
	for _, obj := range objects {
		if err := f.indexer.Add(obj); err != nil {
			panic(err)
		}
		f.version++
		f.indexer.Bookmark(strconv.Itoa(f.version))
	}
}

// selectors describes a List. Empty fields select everything.
type selectors struct{ namespace, labels, fields string }

func (s selectors) listOptions() *client.ListOptions {
	return &client.ListOptions{
		Namespace:     s.namespace,
		LabelSelector: must(labels.Parse(s.labels)),
		FieldSelector: fields.ParseSelectorOrDie(s.fields),
	}
}

// listKeys returns the sorted keys of all selected objects.
func (f *fixture) listKeys(s selectors) ([]string, error) { return f.readPage(s.listOptions()) }

// readPage returns the keys of one page, and sets opts.Continue for the next. Afterwards,
// f.indexer.fetched is the cost of this page alone.
func (f *fixture) readPage(opts *client.ListOptions) (keys []string, err error) {
	query, err := f.store.NewQuery(opts, apiutil.Typed)
	if err != nil {
		return nil, err
	}
	f.indexer.fetched = 0
	found, err := f.store.Find(query)
	if err != nil {
		return nil, err
	}

	found, opts.Continue = query.Page(found)
	for _, item := range found {
		keys = append(keys, item.Key)
	}
	return keys, nil
}

// countingIndexer counts the objects that it returns, which shows how much work a query does.
type countingIndexer struct {
	toolscache.Indexer
	fetched  int
	afterGet func() // called at the end of each GetByKey
}

func (c *countingIndexer) count(objects []any) []any {
	c.fetched += len(objects)
	return objects
}

func (c *countingIndexer) List() []any { return c.count(c.Indexer.List()) }

func (c *countingIndexer) ByIndex(name, value string) ([]any, error) {
	objects, err := c.Indexer.ByIndex(name, value)
	return c.count(objects), err
}

func (c *countingIndexer) Index(name string, obj any) ([]any, error) {
	objects, err := c.Indexer.Index(name, obj)
	return c.count(objects), err
}

func (c *countingIndexer) GetByKey(key string) (any, bool, error) {
	defer c.afterGet()
	c.fetched++
	return c.Indexer.GetByKey(key)
}

// configMap returns an object that has values such as "x=1,y=2" both as its labels and as its data.
func configMap(key, values string) *corev1.ConfigMap {
	name := must(toolscache.ParseObjectName(key))
	set := must(labels.ConvertSelectorToLabelsMap(values))
	return &corev1.ConfigMap{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
		ObjectMeta: metav1.ObjectMeta{Namespace: name.Namespace, Name: name.Name, Labels: set},
		Data:       set,
	}
}

// unreadable returns the placeholder for an object with the label x=1 that could not be decoded.
func unreadable(key string) *Unreadable {
	u := &Unreadable{Err: errBroken}
	u.ObjectMeta = configMap(key, "x=1").ObjectMeta
	return u
}

// must returns value, and panics if err is not nil.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func expectErrorSuffix(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("%s: got error %v, want one that ends with %q", what, err, want)
	}
}
