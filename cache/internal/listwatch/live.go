// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// livePageSize is the number of objects in a page of a live list, and maxLiveWait how long one request may take.
const (
	livePageSize = 500
	maxLiveWait  = 30 * time.Second
)

// List reads a selection from the API server, and adds its objects to a map as the store would hold them. It sends a list also for
// one object: unlike a Get, that applies the scope's selectors, and its answer has a version if there is no such object. seen is
// the newest version that the process knows.
func (s *Source) List(ctx context.Context, selection ownwrites.Selection, seen string, into map[string]ownwrites.Object) (version string, err error) {
	checkRestore := s.expectVersion(seen)
	opts := metav1.ListOptions{Limit: livePageSize}
	if selection.Name != "" {
		opts.FieldSelector = fields.OneTermEqualSelector(metav1.ObjectNameField, selection.Name).String()
	}
	if selection.Labels != nil {
		opts.LabelSelector = selection.Labels.String()
	}
	for {
		page, err := s.readPage(ctx, cmp.Or(selection.Namespace, s.namespace), opts, into)
		if err != nil {
			return "", err
		}
		if opts.Continue = page.Continue; opts.Continue == "" {
			checkRestore(page.ResourceVersion)
			return page.ResourceVersion, nil
		}
	}
}

// readPage adds the objects of one answer to a map.
func (s *Source) readPage(ctx context.Context, namespace string, opts metav1.ListOptions, into map[string]ownwrites.Object) (metav1.ListMeta, error) {
	// client-go would log an error for each request that an event has made needless. Real failures are returned.
	ctx, cancel := context.WithTimeout(logr.NewContext(ctx, logr.Discard()), maxLiveWait)
	defer cancel()
	s.liveReads.Add(1)
	list, err := s.list(ctx, namespace, opts)
	if err != nil {
		if ctx.Err() != nil {
			err = TimeoutError(ctx, s.gvk, err)
		}
		return metav1.ListMeta{}, err
	}

	// The store's copy of an object saves memory, unless the server has given out the same versions twice.
	sameHistory := ownwrites.AtLeast(list.ResourceVersion, s.Version())
	for _, listed := range list.Items {
		obj, ok := listed.(metav1.Object)
		if !ok {
			return metav1.ListMeta{}, fmt.Errorf("%T has no metadata", listed)
		}
		key := store.KeyOf(obj)
		if stored, ok := s.store.Get(key).(metav1.Object); ok && sameHistory && stored.GetResourceVersion() == obj.GetResourceVersion() {
			obj = stored
		}
		into[key] = obj
	}
	return list.ListMeta, nil
}

// Decoder returns a function that decodes the answer to a write as the store would hold it, or nil if the answer is in another
// version or form. The function returns nil if that fails, which the informer reports when it gets the event.
func (s *Source) Decoder(gvk schema.GroupVersionKind, form apiutil.Form, contentType string, body []byte) func() metav1.Object {
	readableProtobuf := strings.HasPrefix(contentType, runtime.ContentTypeProtobuf) && !s.onlyJSON
	readable := readableProtobuf || strings.HasPrefix(contentType, runtime.ContentTypeJSON)
	onlyMetadata := form == apiutil.Metadata && !s.metadata
	if !readable || onlyMetadata || gvk != s.gvk {
		return nil
	}
	// No read needs the body while the first list is refused. Only a tenant's namespace is read then.
	if tenant := s.config.SkipForbidden && s.scope.Namespace != ""; !tenant && s.refusesList(s.health.latestError()) {
		return nil
	}

	return sync.OnceValue(func() metav1.Object {
		obj := s.newItem()
		if decodeObject(body, obj) != nil {
			return nil
		}
		obj, _ = s.prepare(obj)
		m, _ := obj.(metav1.Object)
		return m
	})
}
