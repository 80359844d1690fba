// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Events are shown as "TYPE name@resourceVersion", an ERROR event as its reason, and the end of the
// stream as "EOF". A new server gives its first write the resourceVersion 11.

type watchEvent struct {
	Type   string
	Object *unstructured.Unstructured
}

func (e watchEvent) String() string {
	switch {
	case e.Type == "ERROR":
		return string(apierrors.ReasonForError(apierrors.FromObject(e.Object)))
	case e.Object.GetAnnotations()[metav1.InitialEventsAnnotationKey] == "true":
		return "initial " + e.Type + " " + nameAndVersion(e.Object)
	default:
		return e.Type + " " + nameAndVersion(e.Object)
	}
}

// An eventStream buffers the formatted events of a watch.
type eventStream chan string

// watchWidgets starts a watch, and reads it in the background. It needs a synctest bubble.
func watchWidgets(t *testing.T, server *servertest.Server, query string) eventStream {
	res, err := server.RoundTrip(newRequest(t.Context(), "GET", widgetsPath+"?watch=true&"+query, nil))
	must(err)

	stream := make(eventStream, 100)
	go func() {
		decoder := json.NewDecoder(res.Body)
		for {
			var event watchEvent
			if err := decoder.Decode(&event); err != nil {
				stream <- errors.Join(err, res.Body.Close()).Error()
				return
			}
			stream <- event.String()
		}
	}()
	return stream
}

// drain waits until the server is idle, and returns the events since the last call.
func (s eventStream) drain() string {
	synctest.Wait()
	var events []string
	for range len(s) {
		events = append(events, <-s)
	}
	return strings.Join(events, ", ")
}

// A watch starts with the current objects, or replays the changes after its resourceVersion. That
// version must lie within the server's history.
func TestHowAWatchStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		server.Put(newWidget("b")) // version 11
		server.Bookmark("widgets") // version 12
		server.Expire("pods")      // deletes the history of all resources
		server.Put(newWidget("a")) // version 13
		server.Put(newWidget("b")) // version 14

		tests := map[string]struct{ query, want string }{
			"no version":      {query: "", want: "ADDED a@13, ADDED b@14"},
			"any version":     {query: "resourceVersion=0", want: "ADDED a@13, ADDED b@14"},
			"expired version": {query: "resourceVersion=11", want: "Expired, EOF"},
			"oldest version":  {query: "resourceVersion=12", want: "ADDED a@13, MODIFIED b@14"},
			"latest version":  {query: "resourceVersion=14", want: ""},
			"future version":  {query: "resourceVersion=15", want: "Expired, EOF"},
			"initial events need no history": {
				query: "resourceVersion=11&sendInitialEvents=true",
				want:  "ADDED a@13, ADDED b@14, initial BOOKMARK @14",
			},
		}
		for name, tc := range tests {
			events := watchWidgets(t, server, tc.query)
			expect.Equal(t, name, events.drain(), tc.want)
		}

		// Imitate an old API server, which does not support sendInitialEvents.
		server.RefuseInitialEvents()
		code, _ := get(t, server, widgetsPath+"?watch=true")
		expect.Equal(t, "status of a plain watch", code, http.StatusOK)
		code, _ = get(t, server, widgetsPath+"?watch=true&sendInitialEvents=true")
		expect.Equal(t, "status with sendInitialEvents", code, http.StatusUnprocessableEntity)
	})
}

// A watch ends without an error event, and only for a cause that concerns it.
func TestHowAWatchEnds(t *testing.T) {
	tests := map[string]struct{ keepsOpen, ends func(*servertest.Server) }{
		"Cut": {
			keepsOpen: func(s *servertest.Server) { s.Cut("pods") },
			ends:      func(s *servertest.Server) { s.Cut("widgets") },
		},
		"Expire": {
			keepsOpen: func(s *servertest.Server) { s.Expire("pods") },
			ends:      func(s *servertest.Server) { s.Expire("widgets") },
		},
		"Uninstall": {
			keepsOpen: func(s *servertest.Server) { s.Uninstall("pods") },
			ends:      func(s *servertest.Server) { s.Uninstall("widgets") },
		},
		"timeout of two seconds": {
			keepsOpen: func(*servertest.Server) { time.Sleep(time.Second) },
			ends:      func(*servertest.Server) { time.Sleep(time.Second) },
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := servertest.New()
				server.Cut("widgets") // must not affect later watches
				events := watchWidgets(t, server, "timeoutSeconds=2")

				tc.keepsOpen(server)
				expect.Equal(t, "events while open", events.drain(), "")

				tc.ends(server)
				expect.Equal(t, "events at the end", events.drain(), "EOF")
			})
		})
	}
}

// The server's goroutine must exit even if nobody reads the watch. synctest fails if it remains.
func TestUnreadWatchEndsWithItsBodyOrContext(t *testing.T) {
	const watchPath = widgetsPath + "?watch=true"

	// The context never ends, and the body is closed while the server waits for a change.
	synctest.Test(t, func(*testing.T) {
		res, err := servertest.New().RoundTrip(newRequest(context.Background(), "GET", watchPath, nil))
		must(err)
		synctest.Wait()

		must(res.Body.Close())
	})

	// The context is cancelled while the server has an event to deliver.
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		server.Put(newWidget("x"))
		ctx, cancel := context.WithCancel(t.Context())
		res, err := server.RoundTrip(newRequest(ctx, "GET", watchPath, nil))
		must(err)

		cancel()
		synctest.Wait()

		if _, err := io.ReadAll(res.Body); err != context.Canceled {
			t.Errorf("reading the body returned %v, want %v", err, context.Canceled)
		}
	})
}

// Hold pauses the events of one resource, Advance delivers the next one, and Release all the rest.
func TestHoldDelaysEventsAndBookmarks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		events := watchWidgets(t, server, "")

		// Neither Advance without Hold, nor Hold of another resource, pauses the watch.
		server.Put(newWidget("x"))
		server.Advance("widgets")
		server.Hold("pods")
		server.Put(newWidget("x"))
		expect.Equal(t, "before Hold", events.drain(), "ADDED x@11, MODIFIED x@12")

		server.Hold("widgets")
		server.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "pod"}})
		server.Remove("widgets", "a", "x")
		server.Put(newWidget("y"))
		server.Bookmark("widgets")
		lateEvents := watchWidgets(t, server, "")
		expect.Equal(t, "during Hold", events.drain(), "")

		server.Advance("widgets") // passes over the Pod's version, 13
		expect.Equal(t, "after Advance", events.drain(), "DELETED x@14")

		server.Release("widgets")
		expect.Equal(t, "after Release", events.drain(), "ADDED y@15, BOOKMARK @16")
		expect.Equal(t, "watch started during Hold", lateEvents.drain(), "ADDED y@15")

		server.Remove("widgets", "a", "y")
		expect.Equal(t, "later change", events.drain(), "DELETED y@17")
	})
}
