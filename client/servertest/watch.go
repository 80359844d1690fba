// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Hold pauses the events of a resource until [Server.Release], like a connection that hangs.
func (s *Server) Hold(resource string) { s.change(func() { s.held[resource] = s.version }) }

// Advance delivers the next event of a paused resource.
func (s *Server) Advance(resource string) {
	s.change(func() {
		if version, held := s.held[resource]; held {
			for _, e := range s.since(version) {
				if s.held[resource] = e.version; e.resource == resource {
					break
				}
			}
		}
	})
}

// Release ends [Server.Hold]. The watches receive all events since then.
func (s *Server) Release(resource string) { s.change(func() { delete(s.held, resource) }) }

// Cut ends all watches of a resource without an error. Clients can resume them.
func (s *Server) Cut(resource string) { s.change(func() { s.cuts[resource]++ }) }

// Expire ends all watches of a resource and deletes the history of all resources, so that clients must list
// again.
func (s *Server) Expire(resource string) {
	s.change(func() { s.cuts[resource], s.oldest = s.cuts[resource]+1, s.version+1 })
}

// Bookmark sends a bookmark with a new resourceVersion to all watches of a resource.
func (s *Server) Bookmark(resource string) {
	s.change(func() { s.version++; s.bookmarks[resource] = s.version })
}

// RefuseInitialEvents makes the server reject watches with sendInitialEvents, like old servers.
func (s *Server) RefuseInitialEvents() { s.change(func() { s.rejectInitialEvents = true }) }

// watch is the server side of an open watch.
type watch struct {
	server *Server
	ctx    context.Context
	*Request
	pipe       *io.PipeWriter
	from       int64 // version up to which the client has received everything
	bookmarked int64 // version of the last bookmark
	cuts       int
}

// watchBody ends the watch when the client closes it.
type watchBody struct {
	*io.PipeReader
	cancel context.CancelFunc
}

func (b watchBody) Close() error {
	b.cancel()
	return b.PipeReader.Close()
}

// watchEvent is an event as it is sent.
type watchEvent struct {
	Type   string `json:"type"`
	Object any    `json:"object"`
}

func (s *Server) watch(r *Request) (*http.Response, error) {
	if s.rejectInitialEvents && r.Query.Get("sendInitialEvents") != "" {
		return nil, apierrors.NewInvalid(metav1.SchemeGroupVersion.WithKind("ListOptions").GroupKind(), "", nil)
	}
	ctx, cancel := context.WithCancel(r.HTTP.Context())
	if seconds, _ := strconv.Atoi(r.Query.Get("timeoutSeconds")); seconds > 0 {
		cancel() // or the request's context would keep the one that is replaced
		ctx, cancel = context.WithTimeout(r.HTTP.Context(), time.Duration(seconds)*time.Second)
	}
	body, pipe := io.Pipe()
	w := &watch{server: s, ctx: ctx, Request: r, pipe: pipe, cuts: s.cuts[r.Resource]}
	first := w.begin()
	context.AfterFunc(ctx, func() { pipe.CloseWithError(r.HTTP.Context().Err()) }) // after a timeout, the watch ends without an error
	go func() {
		defer cancel()
		w.run(first)
	}()
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}},
		Body: watchBody{body, cancel}, ContentLength: -1}, nil
}

// begin returns the first events. The caller must hold the lock.
func (w *watch) begin() (events []watchEvent) {
	s, version := w.server, w.Query.Get("resourceVersion")
	w.from, _ = strconv.ParseInt(version, 10, 64)
	initial := w.Query.Get("sendInitialEvents") == "true"
	if !initial && version != "" && version != "0" {
		if w.from < s.oldest-1 || w.from > s.version {
			status := apierrors.NewResourceExpired("too old resource version").Status()
			status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
			w.from = -1
			return []watchEvent{{"ERROR", status}}
		}
		w.bookmarked = w.from
		return nil
	}
	for _, o := range s.matching(w.Request) {
		events = append(events, watchEvent{"ADDED", o})
	}
	w.from, w.bookmarked = s.version, s.version
	if initial {
		events = append(events, w.bookmark(map[string]any{metav1.InitialEventsAnnotationKey: "true"}))
	}
	return events
}

// run sends events until the watch ends.
func (w *watch) run(events []watchEvent) {
	defer w.pipe.Close()
	for {
		for _, e := range events {
			if data, err := json.Marshal(e); err != nil {
				panic(err)
			} else if _, err := w.pipe.Write(append(data, '\n')); err != nil {
				return
			}
		}
		var wake chan struct{}
		if events, wake = w.next(); wake == nil {
			return
		}
		if len(events) > 0 {
			continue
		}
		select {
		case <-wake:
		case <-w.ctx.Done():
			return
		}
	}
}

// next returns the pending events and a channel that is closed on the next change. The channel is nil if the
// watch has ended.
func (w *watch) next() (events []watchEvent, wake chan struct{}) {
	s := w.server
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.from < 0 || s.cuts[w.Resource] != w.cuts || w.ctx.Err() != nil {
		return nil, nil
	}
	until, held := s.held[w.Resource]
	if !held {
		until = s.version
	}
	for _, e := range s.since(w.from) {
		if shown, ok := w.eventFor(e); ok && e.version <= until {
			events = append(events, shown)
		}
	}
	w.from = max(w.from, until)
	if mark := s.bookmarks[w.Resource]; mark > w.bookmarked && mark <= w.from {
		w.bookmarked = s.bookmarks[w.Resource]
		events = append(events, w.bookmark(nil))
	}
	return events, s.wake
}

// eventFor returns the event for a change, if the watch selects the object before or after it.
func (w *watch) eventFor(e event) (watchEvent, bool) {
	if e.resource != w.Resource {
		return watchEvent{}, false
	}
	was, is := w.matches(e.before), w.matches(e.after)
	switch {
	case is && was:
		return watchEvent{"MODIFIED", w.render(e.after)}, true
	case is:
		return watchEvent{"ADDED", w.render(e.after)}, true
	case was: // the last state that matched, with the version of the change
		u := e.before.copy()
		u.SetResourceVersion(strconv.FormatInt(e.version, 10))
		return watchEvent{"DELETED", w.render(u.Object)}, true
	}
	return watchEvent{}, false
}

// bookmark returns a bookmark with the current version.
func (w *watch) bookmark(annotations map[string]any) watchEvent {
	return watchEvent{"BOOKMARK", w.render(object{"metadata": object{
		"resourceVersion": strconv.FormatInt(w.from, 10), "annotations": annotations,
	}})}
}
