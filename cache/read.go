// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/cache/internal/consistency"
	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// way is how an informer answers a read.
type way int

const (
	fromStore     way = iota // as the store is
	withOwnWrites            // from the store, once that has the own writes; else from the API server
	fromServer               // without the store
)

// chooseWay is the one place that decides how a Get or List is answered. inAllNamespaces is set for a List that may leave out a
// forbidden namespace.
func (k *kind) chooseWay(i *informer, ignoresOwnWrites, inAllNamespaces bool) way {
	switch {
	case k.uncached || i.joining || i.source.IsRemoved():
		return fromServer
	case i.consistent.Unconfirmed() == 0:
		return fromStore
	case !inAllNamespaces && i.mayBeGranted():
		return fromServer // the store may be empty
	case ignoresOwnWrites:
		return fromStore
	case inAllNamespaces && i.isForbidden() && !i.mayBeGranted():
		return fromStore // the event of the own write may never arrive
	}
	return withOwnWrites
}

// isForbidden reports whether the informer has no watch because its namespace is forbidden, and the cache goes on without it.
func (i *informer) isForbidden() bool {
	if i.forbidden == nil {
		return false
	}
	status := i.source.Status()
	return !status.Watching && apierrors.IsForbidden(status.Err)
}

// mayBeGranted reports whether an own write suggests that a forbidden namespace has got its role binding. The reflector finds that
// out only up to a minute later.
func (i *informer) mayBeGranted() bool {
	if i.forbidden == nil || i.consistent.Unconfirmed() == 0 || !i.consistent.WroteSinceRefusal() {
		return false
	}
	neverListed := isClosed(i.forbidden) && !isClosed(i.synced)
	return neverListed || i.isForbidden()
}

// read answers a request in one of the two ways that may ask the API server.
func (i *informer) read(ctx context.Context, how way, req consistency.Request) ([]store.Item, error) {
	if how == fromServer {
		return i.consistent.ReadServer(ctx, req)
	}
	return i.consistent.Read(ctx, req)
}

// get reads one object. It waits until the objects are listed.
func (k *kind) get(ctx context.Context, key client.ObjectKey, out client.Object, opts []client.GetOption) error {
	var o client.GetOptions
	o.ApplyOptions(opts)
	informers, err := k.informersWithJoining(ctx, key.Namespace, o.DisableReadYourWritesConsistency || key.Namespace == "")
	if err != nil && !errors.Is(err, errNotInUse) {
		return err
	}
	if len(informers) == 0 { // the key has no namespace
		return (&CacheReader{groupVersionKind: k.gvk}).copyOut(nil, key, out, nil)
	}
	i := informers[0]
	how := k.chooseWay(i, o.DisableReadYourWritesConsistency, false)
	if how != fromServer {
		if err := i.waitForSync(ctx, k.stopped); err != nil {
			return err
		}
	}
	i.counts.reads.Add(1)
	if how == fromStore || !k.canExist(key) {
		return i.reader.get(key, out, o.UnsafeDisableDeepCopy)
	}
	if !k.namespaced {
		key.Namespace = ""
	}
	found, err := i.read(ctx, how, consistency.Request{Key: key})
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return i.reader.copyOut(nil, key, out, nil)
	}
	return i.reader.copyOut(found[0].Object, key, out, o.UnsafeDisableDeepCopy)
}

// list reads all objects that the options select, from all informers that may have some.
func (k *kind) list(ctx context.Context, out client.ObjectList, o *client.ListOptions) error {
	informers, err := k.syncedInformers(ctx, o.Namespace, o.DisableReadYourWritesConsistency)
	if err != nil {
		return err
	}
	if len(informers) == 0 {
		return new(CacheReader).copyListOut(nil, &store.Query{}, out)
	}
	var found []store.Item
	var q *store.Query
	for _, i := range informers {
		i.counts.reads.Add(1)
		if q, err = i.reader.query(o, apiutil.FormOf(out)); err != nil {
			return err
		}
		more, err := k.find(ctx, i, q, o)
		if err != nil {
			return err
		}
		found = append(found, i.reader.markShared(more, o.UnsafeDisableDeepCopy)...)
	}
	return informers[0].reader.copyListOut(found, q, out)
}

// find returns what one informer has for a List.
func (k *kind) find(ctx context.Context, i *informer, q *store.Query, o *client.ListOptions) ([]store.Item, error) {
	inAllNamespaces := o.Namespace == AllNamespaces
	if how := k.chooseWay(i, o.DisableReadYourWritesConsistency, inAllNamespaces); how != fromStore {
		found, err := i.read(ctx, how, consistency.Request{Query: q})
		// One tenant's namespace must not fail the List of all.
		refused := i.forbidden != nil && apierrors.IsForbidden(err)
		failedEarly := err != nil && i.mayBeGranted()
		if skipped := refused || failedEarly; !skipped || !inAllNamespaces {
			return found, err
		}
	}
	return i.store.Find(q)
}

// syncedInformers waits until the informers of a namespace have listed their objects. For AllNamespaces, it leaves out those
// that leave meanwhile or are forbidden.
func (k *kind) syncedInformers(ctx context.Context, namespace string, ignoresOwnWrites bool) (synced []*informer, err error) {
	informers, err := k.informersWithJoining(ctx, namespace, ignoresOwnWrites)
	if err != nil || k.uncached {
		return informers, err
	}
	for _, i := range informers {
		var err error
		if !i.joining && !i.mayBeGranted() {
			err = i.waitForSync(ctx, k.stopped)
		}
		if err == nil {
			synced = append(synced, i)
		} else if dispensable := isClosed(i.left) || isClosed(i.forbidden); !dispensable || namespace != AllNamespaces {
			return nil, fmt.Errorf("cache %s: %w", k.gvk, err)
		}
	}
	return synced, nil
}
