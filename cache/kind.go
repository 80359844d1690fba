// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/sharding"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// kindKey identifies what is cached separately: a kind in one form.
type kindKey struct {
	gvk  schema.GroupVersionKind
	form apiutil.Form
}

// kind holds the informers of one kind in one form.
type kind struct {
	kindKey
	mapping     *meta.RESTMapping
	uncached    bool // its informers do not run, see ReadThrough
	namespaced  bool
	shard       sharding.Selector // nil for all objects
	selected    *informer         // of the namespaces that it follows, or nil
	scopes      func(selected []string) []scope
	newInformer func(scope) (*informer, error)

	mu            sync.Mutex // guards the two maps, and is held while members is replaced
	members       atomic.Pointer[members]
	registrations map[*registration]bool
	indexers      toolscache.Indexers

	changed chan struct{} // signals new members
	begun   chan struct{} // closed when all its first informers run
	synced  chan struct{} // closed when all informers have listed their objects
	stopped chan struct{}
	stop    func()

	requests            atomic.Uint64 // calls of GetInformer and the like
	wasRead, sizeLogged atomic.Bool
	hasPlainMetadata    atomic.Bool // its objects have the metadata that an informer of the metadata would have

	// uses is the number of reads and requests at the latest call of unusedFor, and lastUse the time at which it last rose.
	uses    uint64
	lastUse time.Time
}

// newKind makes a kind. Unless it follows selected namespaces, it has no informers yet. example is an empty object of the kind in the
// form to be cached. No request is sent.
func (c *informerCache) newKind(key kindKey, example runtime.Object, mapping *meta.RESTMapping) (*kind, error) {
	k := &kind{
		kindKey: key, mapping: mapping, namespaced: mapping.Scope.Name() == meta.RESTScopeNameNamespace,
		registrations: map[*registration]bool{}, indexers: toolscache.Indexers{},
		changed: make(chan struct{}, 1), begun: make(chan struct{}), synced: make(chan struct{}), stopped: make(chan struct{}),
	}
	k.stop = sync.OnceFunc(func() { close(k.stopped) })
	var err error
	if k.shard, err = c.shardOf(key.gvk, k.namespaced); err != nil {
		return nil, err
	}
	if k.namespaced && c.settings.byObject(key.gvk, key.form).Namespaces == nil {
		k.selected = c.selected
	}
	k.scopes = func(selected []string) []scope { return c.settings.scopes(key.gvk, key.form, k.namespaced, selected) }
	k.newInformer = func(sc scope) (*informer, error) { return c.newInformerOf(example, key.gvk, mapping, sc) }
	k.members.Store(&members{})
	_, hasObjectMeta := example.(metav1.ObjectMetaAccessor)
	k.hasPlainMetadata.Store(hasObjectMeta && c.newInformer == nil && !c.settings.transforms(key.gvk, key.form, k.namespaced))
	return k, k.setMembers(func(string) bool { return k.selected != nil })
}

// onlyInformer returns the informer that stands for the whole kind, now and later, or nil if there is no such.
func (k *kind) onlyInformer() *informer {
	if all := k.informers(); len(all) == 1 && k.selected == nil && all[0].excused == nil {
		return all[0]
	}
	return nil
}

// syncedInformers waits until the informers of a namespace have listed their objects. For AllNamespaces, it leaves out those
// that leave meanwhile or are excused.
func (k *kind) syncedInformers(ctx context.Context, namespace string) (synced []*informer, err error) {
	informers, err := k.informersToRead(ctx, namespace)
	if err != nil || k.uncached {
		return informers, err
	}
	for _, i := range informers {
		if i.mayBeGranted() {
			synced = append(synced, i)
		} else if err := i.waitForSync(ctx, k.stopped); err == nil {
			synced = append(synced, i)
		} else if namespace != AllNamespaces || !isClosed(i.left) && !isClosed(i.excused) {
			return nil, fmt.Errorf("cache %s: %w", k.gvk, err)
		}
	}
	return synced, nil
}

// canExist reports whether an object can have a key.
func (k *kind) canExist(key client.ObjectKey) bool {
	return key.Name != "" && (!k.namespaced || key.Namespace != "")
}

// get reads one object. It waits until the objects are listed.
func (k *kind) get(ctx context.Context, key client.ObjectKey, out client.Object, opts []client.GetOption) error {
	informers, err := k.informersToRead(ctx, key.Namespace)
	if err != nil && !errors.Is(err, errNotInUse) {
		return err
	}
	if len(informers) == 0 { // the key has no namespace
		return (&CacheReader{groupVersionKind: k.gvk}).copyOut(nil, key, out, nil)
	}
	i, read := informers[0], (*informer).read
	uncached := k.uncached || i.lister.absent.Load() || i.mayBeGranted()
	if uncached {
		read = (*informer).readUncached
	} else if err := i.waitForSync(ctx, k.stopped); err != nil {
		return err
	}
	i.counts.reads.Add(1)
	if i.writes.Len() == 0 && !uncached || !k.canExist(key) {
		return i.reader.Get(ctx, key, out, opts...)
	}
	var o client.GetOptions
	o.ApplyOptions(opts)
	if o.DisableReadYourWritesConsistency && !uncached {
		return i.reader.Get(ctx, key, out, opts...)
	}
	if !k.namespaced {
		key.Namespace = ""
	}
	found, err := read(i, ctx, ownwrites.One(key.Namespace, key.Name), nil)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return i.reader.copyOut(nil, key, out, nil)
	}
	return i.reader.copyOut(found[0].object, key, out, o.UnsafeDisableDeepCopy)
}

// list reads all objects that the options select, from all informers that may have some.
func (k *kind) list(ctx context.Context, out client.ObjectList, o *client.ListOptions) error {
	informers, err := k.syncedInformers(ctx, o.Namespace)
	if err != nil {
		return err
	}
	if len(informers) == 0 {
		return new(CacheReader).copyListOut(nil, &query{}, out)
	}
	var found []item
	var q *query
	for _, i := range informers {
		i.counts.reads.Add(1)
		if q, err = i.reader.query(o, apiutil.FormOf(out)); err != nil {
			return err
		}
		var more []item
		excuses := func(err error) bool {
			return i.excused != nil && o.Namespace == AllNamespaces && apierrors.IsForbidden(err)
		}
		if k.uncached || i.lister.absent.Load() || i.mayBeGranted() {
			if more, err = i.readUncached(ctx, i.selectionOf(q), q); excuses(err) {
				more, err = i.index.find(q)
			}
		} else if o.DisableReadYourWritesConsistency || i.writes.Len() == 0 || o.Namespace == AllNamespaces && i.isForbidden() {
			more, err = i.index.find(q)
		} else if more, err = i.read(ctx, i.selectionOf(q), q); excuses(err) {
			more, err = i.index.find(q) // it has lost its role binding, so the own write may never arrive
		}
		if err != nil {
			return err
		}
		found = append(found, i.reader.markShared(more, o.UnsafeDisableDeepCopy)...)
	}
	return informers[0].reader.copyListOut(found, q, out)
}

func (k *kind) isStopped() bool { return isClosed(k.stopped) }

// latestError returns why an informer is not up to date, nil if all are.
func (k *kind) latestError() error {
	if k.selected != nil {
		if err := k.selected.lister.health.latestError(); err != nil {
			return err
		}
	}
	for _, i := range k.informers() {
		if err := i.lister.health.latestError(); err != nil {
			return err
		}
	}
	return nil
}

// unusedFor returns for how long the kind has not been used. It must be called regularly, because it compares counters with
// those of the call before. A kind with a handler or an index is in use, and so is one whose objects are not listed yet.
func (k *kind) unusedFor() time.Duration {
	uses := k.requests.Load()
	for _, i := range k.informers() {
		uses += i.counts.reads.Load()
	}
	if uses != k.uses || k.hasHandlers() || len(k.usersIndexes()) > 0 || !k.hasListed() {
		k.uses, k.lastUse = uses, time.Now()
	}
	return time.Since(k.lastUse)
}

// exampleOf returns an empty object of the kind and form of target, which is an object or a list. Nothing is copied from
// target, which may have fields that cannot be copied.
func exampleOf(target runtime.Object, key kindKey, scheme *runtime.Scheme) (runtime.Object, error) {
	switch key.form {
	case apiutil.Unstructured:
		return newLike(&unstructured.Unstructured{}, key.gvk), nil
	case apiutil.Metadata:
		return newLike(&metav1.PartialObjectMetadata{}, key.gvk), nil
	}
	if !meta.IsListType(target) {
		return newLike(target, key.gvk), nil
	}
	items, err := meta.GetItemsPtr(target)
	if err != nil {
		return nil, err
	}
	elem := reflect.TypeOf(items).Elem().Elem()
	if elem.Kind() == reflect.Struct {
		elem = reflect.PointerTo(elem)
	}
	if elem.Kind() == reflect.Pointer && elem.Implements(reflect.TypeFor[runtime.Object]()) {
		return reflect.New(elem.Elem()).Interface().(runtime.Object), nil
	}
	return scheme.New(key.gvk)
}
