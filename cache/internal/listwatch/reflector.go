// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
)

// listAll is the reflector's list function. It returns the objects in scope, or one page of them.
func (s *Source) listAll(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
	latest := s.latestListed.Load()
	if unchanged := latest != nil && *latest == opts.ResourceVersion; unchanged || opts.ResourceVersion == "0" {
		// Ask for the latest state, as streamed lists do, in place of two kinds of version.
		//
		// With "0", the server may answer with a state that predates this process's own writes.
		//
		// The version of an earlier list of the latest state comes from etcd. The watch cache of an
		// older server reaches it only with the next event for the kind, and until then a list at
		// that version would wait in vain.
		opts.ResourceVersion = ""
	}

	if opts.ResourceVersion != "" {
		// After a paginated first list, the reflector relists with both its last version and a
		// limit. The server takes that combination as a request for exactly the old state.
		opts.Limit = 0
	} else if opts.Limit > 0 && s.config.NewInformer == nil {
		opts.Limit = s.pageSize()
	}

	// After a restore from a backup, only a new list of the latest state may go ahead.
	if _, err := s.restore.admit(opts.ResourceVersion == "" && opts.Continue == ""); err != nil {
		return nil, err
	}

	list, err := s.listWith(ctx, s.namespace, opts, s.prepareForReflector)
	if s.isRemoved(err) && opts.Continue == "" {
		if !s.removed.Swap(true) {
			s.health.log.Info("An optional kind was uninstalled, will resume watching when it is reinstalled")
		}

		// An empty list clears the store and sends a delete event for each object. Those events
		// must not reach a handler that does not expect the kind to disappear.
		if s.requiringHandlers.Load() == 0 || len(s.store.Keys()) == 0 {
			list, err = &internalversion.List{}, nil
		}
	}
	if err != nil {
		return nil, err
	}

	if opts.ResourceVersion == "" {
		s.latestListed.Store(new(list.ResourceVersion))
	}
	if list.Continue == "" {
		s.listCompleted()
	}
	return list, nil
}

// pageSize returns the number of objects to request per page when listing the whole scope.
func (s *Source) pageSize() int64 {
	if s.scope.HasOwnTransform() || s.gvk.GroupKind() == (schema.GroupKind{Kind: "Secret"}) {
		return smallPageSize
	}
	return listPageSize
}

// listCompleted is called at the end of each of the reflector's lists, before the store receives
// the objects.
func (s *Source) listCompleted() {
	s.lists.Add(1)
	s.continuity.listed()
	for _, u := range s.Unreadables() {
		u.Outdate()
	}
}

// watch is the reflector's watch function. It also serves streamed lists, which are watches that
// begin with an event for each existing object.
func (s *Source) watch(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
	streamsList := opts.SendInitialEvents != nil
	if s.removed.Load() && opts.ResourceVersion == "" && !streamsList {
		// The empty list that listAll returns for a removed kind has no version to resume from.
		return nil, apierrors.NewGenericServerResponse(http.StatusNotFound, "watch",
			schema.GroupResource{Group: s.gvk.Group, Resource: s.resource}, "", "", 0, false)
	}

	restored, err := s.restore.admit(opts.ResourceVersion == "" && streamsList)
	if err != nil {
		return nil, err
	}

	opts.Watch = true
	// A streamed list always needs bookmarks, because one marks the end of the initial events.
	opts.AllowWatchBookmarks = s.scope.Bookmarks || streamsList

	req := s.request(s.namespace, opts)
	timeout := time.Duration(ptr.Deref(opts.TimeoutSeconds, 0)) * time.Second
	req.Timeout(timeout)
	if s.onlyMetadata {
		req.SetHeader("Accept", metadataItems)
	}

	w, err := req.Watch(ctx)
	if err != nil {
		if utilnet.IsConnectionRefused(err) || apierrors.IsTooManyRequests(err) {
			// The reflector retries these errors without calling its error handler.
			s.health.failed(ctx, err)
		}
		return nil, err
	}

	if direct := s.continuity.opened(timeout); !direct && !streamsList {
		// The previous watch was interrupted, possibly because the server was being restored from a
		// backup.
		s.SuspectRestore()
	}
	return s.forward(ctx, w, streamsList, restored), nil
}

// isRemoved reports whether err, from a list or watch, is taken to mean that the kind has been
// removed from the server. In that case listAll normally empties the store.
//
// TrackReads expects this for every kind that it watches. However, the server also returns NotFound
// when a CRD merely stops serving this version, and the objects still exist. Any other handler
// would then receive delete events for live objects, and might clean up after them. So while such a
// handler is registered, a kind counts as removed only if its objects were deleted first, as
// happens when a CRD is deleted.
//
// An optional kind always counts as removed for reads, but the store keeps its objects while a
// handler requires the kind (see CountRequiring).
func (s *Source) isRemoved(err error) bool {
	switch {
	case !apierrors.IsNotFound(err):
		return false
	case s.config.IsOptional(s.gvk):
		return true
	}
	return s.trackingHandlers.Load() > 0 && (s.otherHandlers.Load() == 0 || len(s.store.Keys()) == 0)
}

// reflectorFailed is the reflector's error handler.
func (s *Source) reflectorFailed(ctx context.Context, reflector *toolscache.Reflector, err error) {
	if s.isRemoved(err) {
		s.health.failedQuietly(err)
	} else {
		s.health.reflectorFailed(ctx, reflector, err)
	}
}
