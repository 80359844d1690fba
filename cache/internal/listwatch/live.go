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

const (
	// livePageSize is the number of objects per page of a live list.
	livePageSize = 500
	// maxLiveWait is the timeout for each page.
	maxLiveWait = 30 * time.Second
)

// List performs a live read: it fetches the selected objects from the API server, bypassing the
// store. It adds them to objects, in the form in which the store would hold them, and returns the
// resourceVersion of the response.
//
// seenVersion is the newest version that the process has seen. An older response can reveal that
// the server was restored from a backup.
//
// List sends a list request even for a single object. Unlike a get, a list applies the scope's
// selectors, and its response has a version even if the object does not exist.
func (s *Source) List(
	ctx context.Context, selection ownwrites.Selection, seenVersion string, objects map[string]ownwrites.Object,
) (version string, err error) {
	check := s.beginRestoreCheck(seenVersion)

	opts := metav1.ListOptions{Limit: livePageSize}
	if selection.Name != "" {
		opts.FieldSelector = fields.OneTermEqualSelector(metav1.ObjectNameField, selection.Name).String()
	}
	if selection.Labels != nil {
		opts.LabelSelector = selection.Labels.String()
	}

	for {
		page, err := s.readPage(ctx, cmp.Or(selection.Namespace, s.namespace), opts, objects)
		if err != nil {
			return "", err
		}

		opts.Continue = page.Continue
		if opts.Continue == "" {
			check.finish(page.ResourceVersion)
			return page.ResourceVersion, nil
		}
	}
}

// readPage sends one list request, and adds the results to objects.
func (s *Source) readPage(
	ctx context.Context, namespace string, opts metav1.ListOptions, objects map[string]ownwrites.Object,
) (metav1.ListMeta, error) {
	// Silence client-go, which would log an error whenever a request is canceled because the watch
	// has answered the read first. Real failures are returned.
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

	// To save memory, reuse the store's copy of an object that has the same version. That is unsafe if
	// the list is older than the store, because a restored server reuses versions.
	sameHistory := ownwrites.AtLeast(list.ResourceVersion, s.Version())
	for _, item := range list.Items {
		obj, ok := item.(metav1.Object)
		if !ok {
			return metav1.ListMeta{}, fmt.Errorf("%T has no metadata", item)
		}

		key := store.KeyOf(obj)
		if stored, ok := s.store.Get(key).(metav1.Object); ok && sameHistory && stored.GetResourceVersion() == obj.GetResourceVersion() {
			obj = stored
		}
		objects[key] = obj
	}
	return list.ListMeta, nil
}

// Decoder returns a function that decodes body, the response to a write, into the form in which the
// store would hold the object. A List calls that function to find out whether the written object
// affects its result. Decoding is deferred because often no List needs it.
//
// Decoder returns nil if the response has an API version, form or encoding that does not suit this
// source. The function itself returns nil if decoding fails; the informer reports that error when
// it receives the object's event.
func (s *Source) Decoder(gvk schema.GroupVersionKind, form apiutil.Form, contentType string, body []byte) func() metav1.Object {
	readableProtobuf := strings.HasPrefix(contentType, runtime.ContentTypeProtobuf) && !s.onlyJSON
	readable := readableProtobuf || strings.HasPrefix(contentType, runtime.ContentTypeJSON)
	onlyMetadata := form == apiutil.Metadata && !s.onlyMetadata
	if !readable || onlyMetadata || gvk != s.gvk {
		return nil
	}

	// While the first list is refused, reads fail, so there is no reason to keep body in memory.
	// The exception is a single namespace with SkipForbidden, which can still be read.
	if skippable := s.config.SkipForbidden && s.scope.Namespace != ""; !skippable && s.refusesList(s.health.latestError()) {
		return nil
	}

	return sync.OnceValue(func() metav1.Object {
		obj := s.newItem()
		if decodeObject(body, obj) != nil {
			return nil
		}
		obj, _ = s.prepare(s.withJSON(obj, body))
		m, _ := obj.(metav1.Object)
		return m
	})
}
