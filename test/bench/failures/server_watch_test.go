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

// A watchStream is the response body of a watch on the in-memory server. It has no goroutine: Read
// encodes the events when the client asks for them.
type watchStream struct {
	server        *server
	request       *request
	ctx           context.Context
	cancel        context.CancelFunc
	interruptions chan effect // the injected failure that ends the watch

	unread  bytes.Buffer // encoded events that the client has not read yet
	err     error        // Read returns it once unread is empty
	version int          // the resourceVersion up to which events were sent
	silent  bool         // the watch hangs: it sends neither events nor bookmarks

	periodicBookmark, finalBookmark, timeout <-chan time.Time
}

// watch answers a watch or a streamed list. Like kube-apiserver, it reports an unusable version
// with an error event in a response with status 200.
func (s *server) watch(r *request, version int) *http.Response {
	streamedList := r.options.SendInitialEvents != nil
	match := r.options.ResourceVersionMatch
	switch {
	case streamedList && s.streams == streamsInvalid,
		streamedList && match != metav1.ResourceVersionMatchNotOlderThan,
		!streamedList && match != "":
		return r.statusResponse(http.StatusUnprocessableEntity)
	case time.Now().Before(s.cacheReady):
		return r.retryLaterResponse()
	}

	w := newWatchStream(s, r, version)
	switch {
	case streamedList && s.streams == streamsFail:
		w.fail(statusError(http.StatusInternalServerError, 0))
	case streamedList && version > s.version():
		w.fail(versionTooLarge())
	case streamedList:
		w.sendInitialEvents()
		w.sendBookmark(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
	case version == 0:
		w.sendInitialEvents()
	case version < s.cacheStart:
		w.fail(statusError(http.StatusGone, 0))
	}

	resp := r.rawResponse(http.StatusOK, r.format.MediaType+";stream=watch", nil)
	resp.Body = w
	return resp
}

func newWatchStream(s *server, r *request, version int) *watchStream {
	timeout := 30 * time.Minute
	if seconds := r.options.TimeoutSeconds; seconds != nil {
		timeout = time.Duration(*seconds) * time.Second
	}

	w := &watchStream{
		server:        s,
		request:       r,
		version:       version,
		interruptions: make(chan effect, 1),
		// kube-apiserver sends a bookmark every minute, and one shortly before the timeout.
		periodicBookmark: time.Tick(time.Minute),
		finalBookmark:    time.After(timeout - 2*time.Second),
		timeout:          time.After(timeout),
	}
	w.ctx, w.cancel = context.WithCancel(r.Context())
	return w
}

// Read blocks until there is an event, or the watch ends.
func (w *watchStream) Read(p []byte) (int, error) {
	for w.unread.Len() == 0 {
		if w.err != nil {
			return 0, w.err
		}
		changed := w.sendNewEvents()
		if w.unread.Len() == 0 {
			w.wait(changed)
		}
	}
	return w.unread.Read(p)
}

func (w *watchStream) Close() error {
	w.cancel()
	return nil
}

// sendInitialEvents sends an Added event for each object. The caller holds the server's lock.
func (w *watchStream) sendInitialEvents() {
	s, r := w.server, w.request
	w.version = s.cacheVersion(r.resource)
	for _, obj := range s.objectsAt(r.resource, w.version) {
		if r.selects(obj) {
			w.send(watch.Added, r.inRequestedForm(obj))
		}
	}
}

// sendNewEvents sends the writes since w.version. It returns a channel that is closed at the
// next write.
func (w *watchStream) sendNewEvents() <-chan struct{} {
	s, r := w.server, w.request
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.silent {
		return s.changed
	}

	for last := s.cacheVersion(r.resource); w.version < last; w.version++ {
		next := s.history[w.version]
		if next.resource == r.resource && r.selects(next.object) {
			w.send(next.event, r.inRequestedForm(next.object))
		}
	}
	return s.changed
}

// wait blocks until the store changes, a bookmark is due, or the watch ends.
func (w *watchStream) wait(changed <-chan struct{}) {
	select {
	case <-changed:
	case <-w.periodicBookmark:
		w.sendBookmark(nil)
	case <-w.finalBookmark:
		w.sendBookmark(nil)
	case <-w.timeout:
		w.err = io.EOF
		w.request.addToLog("timed out")
	case <-w.ctx.Done():
		w.err = w.ctx.Err()
		w.request.addToLog("closed by the client")
	case e := <-w.interruptions:
		if e.kind == errorEvent {
			w.fail(statusError(e.code, e.retryAfter))
			return
		}
		w.err = connectionErrors[e.kind]
		w.request.addToLog(w.err.Error())
	}
}

// interrupt ends the watch with an effect, unless it has ended.
func (w *watchStream) interrupt(e effect) {
	select {
	case w.interruptions <- e:
	default:
	}
}

// send encodes an event for the next Read.
func (w *watchStream) send(event watch.EventType, obj runtime.Object) {
	format := w.request.format.StreamSerializer
	frame := &metav1.WatchEvent{Type: string(event), Object: runtime.RawExtension{Raw: w.request.encode(obj)}}
	utilruntime.Must(format.Encode(frame, format.NewFrameWriter(&w.unread)))
}

// fail sends an error event, and ends the watch.
func (w *watchStream) fail(err *apierrors.StatusError) {
	w.send(watch.Error, statusOf(err))
	w.err = io.EOF
	w.request.addToLog("error event " + strconv.Itoa(int(err.ErrStatus.Code)))
}

// sendBookmark sends the current version, if the client has asked for bookmarks.
func (w *watchStream) sendBookmark(annotations map[string]string) {
	if w.silent || !w.request.options.AllowWatchBookmarks {
		return
	}
	kind := kinds[w.request.resource]
	obj := must(scheme.Scheme.New(kind)).(object)
	obj.GetObjectKind().SetGroupVersionKind(kind)
	obj.SetResourceVersion(strconv.Itoa(w.version))
	obj.SetAnnotations(annotations)
	w.send(watch.Bookmark, w.request.inRequestedForm(obj))
}
