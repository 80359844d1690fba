// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/interceptor"
)

// NewFakeClient returns a client with client-go's scheme and the given objects. It panics like
// ClientBuilder.Build.
func NewFakeClient(initObjs ...runtime.Object) client.WithWatch {
	return NewClientBuilder().WithRuntimeObjects(initObjs...).Build()
}

// NewClientBuilder returns a builder for a client without objects.
func NewClientBuilder() *ClientBuilder {
	return &ClientBuilder{}
}

// ClientBuilder builds a fake client. Its methods return the builder, so that calls can be chained. It can be
// used for one Build, and is not safe for concurrent use.
type ClientBuilder struct {
	scheme              *runtime.Scheme
	mapper              meta.RESTMapper
	objects             []runtime.Object
	status              []client.Object
	indexes             []index
	funcs               *interceptor.Funcs
	tracker             testing.ObjectTracker
	converters          []managedfields.TypeConverter
	returnManagedFields bool
	global              bool
	behaviour           Behaviour
	built               bool
}

type index struct {
	obj     runtime.Object
	field   string
	extract client.IndexerFunc
}

// WithScheme sets the scheme. The client does not change it. The default is client-go's.
func (f *ClientBuilder) WithScheme(scheme *runtime.Scheme) *ClientBuilder {
	f.scheme = scheme
	return f
}

// WithRESTMapper sets the client's RESTMapper. It also defines the resource names and scopes of kinds that are
// not built in. The default is an empty mapper.
func (f *ClientBuilder) WithRESTMapper(mapper meta.RESTMapper) *ClientBuilder {
	f.mapper = mapper
	return f
}

// WithObjects adds objects that exist from the start. Build stores copies of them and sets the resourceVersion
// of the originals, so that a test can update them.
func (f *ClientBuilder) WithObjects(initObjs ...client.Object) *ClientBuilder {
	for _, obj := range initObjs {
		f.objects = append(f.objects, obj)
	}
	return f
}

// WithLists adds the items of lists, like WithObjects.
func (f *ClientBuilder) WithLists(initLists ...client.ObjectList) *ClientBuilder {
	for _, list := range initLists {
		f.objects = append(f.objects, list)
	}
	return f
}

// WithRuntimeObjects adds objects and the items of lists, like WithObjects.
func (f *ClientBuilder) WithRuntimeObjects(initRuntimeObjs ...runtime.Object) *ClientBuilder {
	f.objects = append(f.objects, initRuntimeObjs...)
	return f
}

// WithObjectTracker stores the objects in an object tracker of client-go, for example to share them with a fake
// clientset. The rules of this package apply to writes of the client, but not to direct writes to the tracker.
//
// A watch starts with all existing objects if [InitialEvents] is on, or if it sets SendInitialEvents
// or a resourceVersion. client-go's tracker panics if they are more than watch.DefaultChanSize.
// Up to that number, a watch also gets them if it sets AllowWatchBookmarks, as informers do.
func (f *ClientBuilder) WithObjectTracker(ot testing.ObjectTracker) *ClientBuilder {
	f.tracker = ot
	return f
}

// WithIndex adds an index on a field, so that MatchingFields can select by it. obj determines the kind of the
// index, and the type of the objects passed to extractValue. Build panics if the field already has an index.
//
// No cache serves DeleteAllOf, so for a built-in kind it accepts only the fields that the API server supports.
func (f *ClientBuilder) WithIndex(obj runtime.Object, field string, extractValue client.IndexerFunc) *ClientBuilder {
	f.indexes = append(f.indexes, index{obj, field, extractValue})
	return f
}

// WithInterceptorFuncs replaces methods of the client by functions.
func (f *ClientBuilder) WithInterceptorFuncs(interceptorFuncs interceptor.Funcs) *ClientBuilder {
	f.funcs = &interceptorFuncs
	return f
}

// WithStatusSubresource adds a status subresource to the kinds of the given objects. Update then ignores the
// status, and Status() writes nothing else. Built-in kinds need no call.
func (f *ClientBuilder) WithStatusSubresource(o ...client.Object) *ClientBuilder {
	f.status = append(f.status, o...)
	return f
}

// WithReturnManagedFields includes managedFields in the objects that the client returns.
func (f *ClientBuilder) WithReturnManagedFields() *ClientBuilder {
	f.returnManagedFields = true
	return f
}

// WithTypeConverters sets the type converters for server-side apply, in the order in which they are tried. The
// default uses client-go's schema for built-in kinds. For all others it derives the structure from the object
// and treats lists as atomic.
func (f *ClientBuilder) WithTypeConverters(typeConverters ...managedfields.TypeConverter) *ClientBuilder {
	f.converters = append(f.converters, typeConverters...)
	return f
}

// WithGlobalResourceVersionCounter uses one resourceVersion counter for all objects, like the server, instead
// of one per object. A Watch can then start from a resourceVersion.
func (f *ClientBuilder) WithGlobalResourceVersionCounter() *ClientBuilder {
	f.global = true
	return f
}

// WithServerBehaviour turns on behaviours of the API server that are off by default. Several calls are
// combined.
func (f *ClientBuilder) WithServerBehaviour(behaviours ...Behaviour) *ClientBuilder {
	for _, b := range behaviours {
		f.behaviour |= b
	}
	return f
}

// Build returns the client. It panics if an object cannot be added, if a field has two indexes, or if Build was
// already called.
func (f *ClientBuilder) Build() client.WithWatch {
	if f.built {
		panic("Build() must not be called multiple times when creating a ClientBuilder")
	}
	f.built = true
	e, err := f.engine()
	if err != nil {
		panic(err.Error())
	}
	c := &fakeClient{e: e, indexes: &indexes{kinds: e.kinds, byKind: map[schema.GroupVersionKind]map[string]func(client.Object) []string{}}}
	for _, i := range f.indexes {
		if err := c.indexes.add(i.obj, i.field, i.extract); err != nil {
			panic(err.Error())
		}
	}
	for _, obj := range f.objects {
		if err := c.preload(obj); err != nil {
			panic(fmt.Sprintf("failed to add object %v to fake client: %v", obj, err))
		}
	}
	if f.funcs != nil {
		return interceptor.NewClient(c, *f.funcs)
	}
	return c
}

func (f *ClientBuilder) engine() (*engine, error) {
	s := f.scheme
	if s == nil {
		s = scheme.Scheme
	}
	mapper := f.mapper
	if mapper == nil {
		mapper = meta.NewDefaultRESTMapper(nil)
	}
	status := map[schema.GroupKind]bool{}
	for _, obj := range f.status {
		gvk, err := apiutil.GVKForObject(obj, s)
		if err != nil {
			return nil, fmt.Errorf("WithStatusSubresource: %w", err)
		}
		status[gvk.GroupKind()] = true
	}
	ks := &kinds{scheme: s, mapper: mapper, status: status}
	e := &engine{
		kinds:               ks,
		behaviour:           f.behaviour,
		returnManagedFields: f.returnManagedFields,
		fieldManagers: &fieldManagers{kinds: ks, statusReset: f.behaviour.has(StatusReset), converters: f.converters,
			byKey: map[managerKey]*managedfields.FieldManager{}},
		storage:  memoryStorage{},
		versions: versions{global: f.global || f.behaviour.has(ListVersions)},
	}
	if f.tracker != nil {
		e.storage = trackerStorage{f.tracker}
	}
	e.watches = watches{
		open: map[schema.GroupVersionResource][]*subscription{}, history: map[schema.GroupVersionResource][]change{},
		keepHistory: e.versions.global,
	}
	return e, nil
}

// preload adds an object, or the items of a list.
func (c *fakeClient) preload(obj runtime.Object) error {
	_, isObject := obj.(client.Object) // a custom resource may have a field Items
	if _, isList := obj.(client.ObjectList); (isList || !isObject) && meta.IsListType(obj) {
		return meta.EachListItem(obj, c.preload)
	}
	k, err := c.kindOf(obj)
	if err != nil {
		return err
	}
	stored, err := c.e.toStored(k, obj)
	if err != nil {
		return err
	}
	given, err := meta.Accessor(obj)
	if err != nil {
		return err
	}
	if err := c.e.preload(k, stored, obj.GetObjectKind().GroupVersionKind()); err != nil {
		return err
	}
	if version := stored.GetResourceVersion(); given.GetResourceVersion() != version { // parallel tests may share the object
		given.SetResourceVersion(version)
	}
	return nil
}

// AddIndex adds an index to a client of this package, like WithIndex. It returns an error for other clients, or
// if the field already has an index.
func AddIndex(c client.Client, obj runtime.Object, field string, extractValue client.IndexerFunc) error {
	switch c := c.(type) {
	case *fakeClient:
		return c.indexes.add(obj, field, extractValue)
	case interface{ Unwrap() client.WithWatch }:
		return AddIndex(c.Unwrap(), obj, field, extractValue)
	}
	return fmt.Errorf("add index on field %q: %T is not a fake client", field, c)
}
