// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"
)

// stream is the body of a watch.
type stream struct {
	server  *server
	request *request
	ctx     context.Context
	cancel  context.CancelFunc
	breaks  chan effect

	unread  bytes.Buffer
	err     error // follows unread
	version int   // up to which events were sent
	silent  bool  // sends neither events nor bookmarks

	heartbeat, lastBookmark, timeout <-chan time.Time
}

func (s *server) watch(r *request, version int) *http.Response {
	o := r.options
	streamed := o.SendInitialEvents != nil
	switch {
	case streamed && (s.streams == streamsInvalid || o.ResourceVersionMatch != metav1.ResourceVersionMatchNotOlderThan),
		!streamed && o.ResourceVersionMatch != "":
		return r.refuse(statusError(http.StatusUnprocessableEntity, 0))
	case time.Now().Before(s.cacheReady):
		return r.refuse(statusError(http.StatusTooManyRequests, 1))
	}
	w := newStream(s, r, version)
	switch {
	case streamed && s.streams == streamsFail:
		w.fail(statusError(http.StatusInternalServerError, 0))
	case streamed && version > s.version():
		w.fail(versionTooLarge())
	case streamed || version == 0:
		w.version = s.cacheVersion(r.resource)
		for _, obj := range s.at(r.resource, w.version) {
			if r.selects(obj) {
				w.send(watch.Added, r.inForm(obj))
			}
		}
		if streamed {
			w.bookmark(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
		}
	case version < s.cacheStart:
		w.fail(statusError(http.StatusGone, 0))
	}
	resp := r.respond(http.StatusOK, r.format.MediaType+";stream=watch", nil)
	resp.Body = w
	return resp
}

func newStream(s *server, r *request, version int) *stream {
	limit := 30 * time.Minute
	if seconds := r.options.TimeoutSeconds; seconds != nil {
		limit = time.Duration(*seconds) * time.Second
	}
	w := &stream{
		server: s, request: r, version: version, breaks: make(chan effect, 1),
		heartbeat: time.Tick(time.Minute), lastBookmark: time.After(limit - 2*time.Second), timeout: time.After(limit),
	}
	w.ctx, w.cancel = context.WithCancel(r.Context())
	return w
}

func (w *stream) Read(p []byte) (int, error) {
	for w.unread.Len() == 0 {
		if w.err != nil {
			return 0, w.err
		}
		if changed := w.catchUp(); w.unread.Len() == 0 {
			w.wait(changed)
		}
	}
	return w.unread.Read(p)
}

func (w *stream) Close() error {
	w.cancel()
	return nil
}

// catchUp sends the events that are due, and returns a channel that is closed when there may be more.
func (w *stream) catchUp() <-chan struct{} {
	s, r := w.server, w.request
	s.mu.Lock()
	defer s.mu.Unlock()
	for last := s.cacheVersion(r.resource); !w.silent && w.version < last; w.version++ {
		if next := s.history[w.version]; next.resource == r.resource && r.selects(next.object) {
			w.send(next.event, r.inForm(next.object))
		}
	}
	return s.changed
}

func (w *stream) wait(changed <-chan struct{}) {
	select {
	case <-changed:
	case <-w.heartbeat:
		w.bookmark(nil)
	case <-w.lastBookmark:
		w.bookmark(nil)
	case <-w.timeout:
		w.err = io.EOF
		w.request.note("timed out")
	case <-w.ctx.Done():
		w.err = w.ctx.Err()
		w.request.note("closed by the client")
	case e := <-w.breaks:
		if e.kind == errorEvent {
			w.fail(statusError(e.code, e.retryAfter))
			return
		}
		w.err = connectionErrors[e.kind]
		w.request.note(w.err.Error())
	}
}

// interrupt ends the watch with an effect, unless it has ended.
func (w *stream) interrupt(e effect) {
	select {
	case w.breaks <- e:
	default:
	}
}

func (w *stream) send(event watch.EventType, obj runtime.Object) {
	format := w.request.format.StreamSerializer
	frame := &metav1.WatchEvent{Type: string(event), Object: runtime.RawExtension{Raw: w.request.encode(obj)}}
	utilruntime.Must(format.Encode(frame, format.NewFrameWriter(&w.unread)))
}

func (w *stream) fail(err *apierrors.StatusError) {
	w.send(watch.Error, statusOf(err))
	w.err = io.EOF
	w.request.note("error event " + strconv.Itoa(int(err.ErrStatus.Code)))
}

func (w *stream) bookmark(annotations map[string]string) {
	if w.silent || !w.request.options.AllowWatchBookmarks {
		return
	}
	kind := kinds[w.request.resource]
	obj := must(scheme.Scheme.New(kind)).(object)
	obj.GetObjectKind().SetGroupVersionKind(kind)
	obj.SetResourceVersion(strconv.Itoa(w.version))
	obj.SetAnnotations(annotations)
	w.send(watch.Bookmark, w.request.inForm(obj))
}
