// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
)

// missingFor is how long a kind that was not installed is taken to be missing still.
const missingFor = time.Minute

// repeatedReads saves requests in reads that are repeated in each reconcile, or says how to. Its zero value is ready.
type repeatedReads struct {
	advice  sync.Once
	named   sync.Map // the kinds in DisableFor that have been logged
	missing sync.Map // the missingKind of a schema.GroupVersionKind
}

type missingKind struct {
	err   error
	since time.Time
}

// adviseOnChild logs what it means that a child is read from the server.
func (r *repeatedReads) adviseOnChild(ctx context.Context, c *client, child Object) {
	kind, err := c.GroupVersionKindFor(child)
	if err != nil {
		return // the read says why
	}
	if c.cache == nil {
		reads.ReportUntracked(ctx, kind.GroupKind())
	}
	if _, disabled := c.uncachedGVKs[kind]; !disabled {
		r.advise(ctx, c, child)
		return
	}
	_, named := r.named.LoadOrStore(kind, true)
	if !named {
		log.FromContext(ctx).Info("Each child of this kind costs requests in every reconcile, because the kind is in DisableFor",
			"kind", kind.Kind, "remedy", "if there are many, take the kind out of DisableFor, and limit its cache with a selector in ByObject")
	}
}

// advise logs once how to cache unstructured objects, if a client with a cache reads one from the server.
func (r *repeatedReads) advise(ctx context.Context, c *client, obj runtime.Object) {
	if c.cache == nil || c.cacheUnstructured || apiutil.FormOf(obj) != apiutil.Unstructured {
		return
	}
	r.advice.Do(func() {
		log.FromContext(ctx).Info("Unstructured objects cost requests in every reconcile, because the client does not cache them",
			"remedy", "in the manager's options, set Client: client.Options{Cache: &client.CacheOptions{Unstructured: true}}")
	})
}

// list calls read, unless the kind was not installed a moment ago. Each such read would ask the server again. A kind that the
// client has written since is listed at once.
func (r *repeatedReads) list(ctx context.Context, c *client, list ObjectList, read func() error) error {
	kind, err := c.GroupVersionKindFor(list)
	if err != nil {
		return err
	}
	kind = apiutil.ItemKind(kind)
	missing := r.recentError(kind)
	if missing == nil || c.typedClient.sender.resources.has(kind) {
		err = read()
		if meta.IsNoMatchError(err) {
			r.missing.Store(kind, missingKind{err, time.Now()})
		} else {
			r.advise(ctx, c, list)
		}
		return err
	}
	observer := c.readObserver(ctx)
	if observer == nil {
		return missing
	}
	// The controller must still hear when the kind is installed.
	live, _ := c.shouldBypassCache(list)
	noted := extension.Read{Cache: c.informers, Kind: kind, Into: list, Live: live, IsList: true, IsMissing: true}
	return observer.ObserveRead(ctx, noted, func() error { return missing })
}

func (r *repeatedReads) recentError(kind schema.GroupVersionKind) error {
	stored, _ := r.missing.Load(kind)
	missing, _ := stored.(missingKind)
	if time.Since(missing.since) >= missingFor {
		return nil
	}
	return missing.err
}
