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

// listAll lists the scope, or a page of it, for the reflector.
func (s *Source) listAll(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
	latest := s.latestListed.Load()
	if unchanged := latest != nil && *latest == opts.ResourceVersion; unchanged || opts.ResourceVersion == "0" {
		// With "0", a server may answer with a state from before this process's own writes. Streamed lists ask for the
		// latest state too. Its version is etcd's, which the watch cache of an older server reaches only with the kind's next
		// event. Until then, a list with that version would wait in vain.
		opts.ResourceVersion = ""
	}
	if opts.ResourceVersion != "" {
		// After a first list with pages, the reflector adds a limit to its last version. That asks for exactly the old state.
		opts.Limit = 0
	} else if opts.Limit > 0 && s.config.NewInformer == nil {
		opts.Limit = s.pageSize()
	}

	if _, err := s.restore.admit(opts.ResourceVersion == "" && opts.Continue == ""); err != nil {
		return nil, err
	}
	list, err := s.listWith(ctx, s.namespace, opts, s.prepareForReflector)
	if s.isRemoved(err) && opts.Continue == "" {
		if !s.removed.Swap(true) {
			s.health.log.Info("An optional kind was removed, will watch it again when it is installed")
		}
		if s.requiring.Load() == 0 || len(s.store.Keys()) == 0 {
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

// pageSize returns how many objects a page of a whole list has.
func (s *Source) pageSize() int64 {
	if s.scope.HasOwnTransform() || s.gvk.GroupKind() == (schema.GroupKind{Kind: "Secret"}) {
		return smallPageSize
	}
	return listPageSize
}

// listCompleted is called at the end of each of the reflector's lists, before the store gets it.
func (s *Source) listCompleted() {
	s.lists.Add(1)
	s.continuity.listed()
	for _, u := range s.Unreadables() {
		u.Outdate()
	}
}

// watch opens a watch of the scope for the reflector.
func (s *Source) watch(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
	streamsList := opts.SendInitialEvents != nil
	if s.removed.Load() && opts.ResourceVersion == "" && !streamsList { // the empty list has no version to go on from
		return nil, apierrors.NewGenericServerResponse(http.StatusNotFound, "watch", schema.GroupResource{Group: s.gvk.Group, Resource: s.resource}, "", "", 0, false)
	}
	restored, err := s.restore.admit(opts.ResourceVersion == "" && streamsList)
	if err != nil {
		return nil, err
	}

	opts.Watch = true
	opts.AllowWatchBookmarks = s.scope.Bookmarks || streamsList // a bookmark marks the end of a streamed list
	req := s.request(s.namespace, opts)
	timeout := time.Duration(ptr.Deref(opts.TimeoutSeconds, 0)) * time.Second
	req.Timeout(timeout)
	if s.metadata {
		req.SetHeader("Accept", metadataItems)
	}

	w, err := req.Watch(ctx)
	if err != nil {
		if utilnet.IsConnectionRefused(err) || apierrors.IsTooManyRequests(err) {
			s.health.failed(ctx, err) // the reflector retries these without reporting them
		}
		return nil, err
	}

	if direct := s.continuity.opened(timeout); !direct && !streamsList {
		s.SuspectRestore() // the last watch was interrupted, as it is for a restore
	}
	return s.forward(ctx, w, streamsList, restored), nil
}

// isRemoved reports whether the error of a list or watch is taken to mean that the kind is gone. The store is then emptied.
//
// TrackReads expects that of every kind that it watches. But the server gives the same answer if a CRD only stops serving this
// version, and the objects still exist. Another handler would then get delete events for them, and might clean up after them. So
// while there is such a handler, a kind counts as gone only if its objects were deleted first, as they are with their CRD.
// An optional kind always counts as gone for reads, but keeps its objects for such a handler.
func (s *Source) isRemoved(err error) bool {
	switch {
	case !apierrors.IsNotFound(err):
		return false
	case s.config.IsOptional(s.gvk):
		return true
	}
	return s.trackers.Load() > 0 && (s.otherHandlers.Load() == 0 || len(s.store.Keys()) == 0)
}

// reflectorFailed is the reflector's error handler.
func (s *Source) reflectorFailed(ctx context.Context, reflector *toolscache.Reflector, err error) {
	if s.isRemoved(err) {
		s.health.failedQuietly(err)
	} else {
		s.health.reflectorFailed(ctx, reflector, err)
	}
}
