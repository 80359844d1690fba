// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check how informers recover from failed lists and watches, on a fake clock. The test
// server's Cut ends watches, Expire also forces a new list, and RefuseInitialEvents turns off
// streaming lists, in which a watch delivers the existing objects.

const (
	internalErrorEvent = `{"type":"ERROR","object":{"apiVersion":"v1","kind":"Status",` +
		`"status":"Failure","reason":"InternalError","code":500}}`
	eventObject = `{"apiVersion":"v1","kind":"ConfigMap",` +
		`"metadata":{"namespace":"a","name":"m","resourceVersion":"11"}}`
	addedEvent    = `{"type":"ADDED","object":` + eventObject + `}`
	modifiedEvent = `{"type":"MODIFIED","object":` + eventObject + `}`
)

func isStreamingList(req *servertest.Request) bool { return req.Query.Has("sendInitialEvents") }

// scriptedWatch returns the response to a watch that pauses before each event, and then ends.
func scriptedWatch(pause time.Duration, events ...string) *http.Response {
	resp := servertest.Reply(http.StatusOK, nil)
	resp.Body = &scriptedBody{pause: pause, events: events, closed: make(chan struct{})}
	return resp
}

type scriptedBody struct {
	pause  time.Duration
	events []string
	closed chan struct{}
	unread strings.Reader // the rest of the current event
}

func (b *scriptedBody) Read(p []byte) (int, error) {
	if b.unread.Len() > 0 {
		return b.unread.Read(p)
	}
	if len(b.events) == 0 {
		return 0, io.EOF
	}
	select {
	case <-b.closed:
		return 0, io.EOF
	case <-time.After(b.pause):
	}
	b.unread.Reset(b.events[0])
	b.events = b.events[1:]
	return b.unread.Read(p)
}

func (b *scriptedBody) Close() error {
	close(b.closed)
	return nil
}

// countFullLists counts list requests, except those that only ask for the resourceVersion.
func (r *rig) countFullLists() (count int) {
	for _, req := range r.server.Requests() {
		if req.Verb == servertest.List && req.Query.Get("limit") != "1" {
			count++
		}
	}
	return count
}

// After a paged list, client-go would relist at exactly its last resourceVersion, from which a
// restarted server cannot watch. The cache must get the current state with a single list instead.
func TestRestartAfterPagedList(t *testing.T) {
	objectCounts := map[string]int{"just over 500 objects": 501, "just over 5000 objects": 5001}
	runCases(t, objectCounts, func(t *testing.T, objects int) {
		r := start(t, cache.Options{})
		r.server.RefuseInitialEvents()
		for i := range objects {
			r.server.Put(configMap("a", fmt.Sprint("m", i)))
		}
		expect.Equal(t, "listed objects", len(r.list()), objects)
		r.server.Put(configMap("a", "m0")) // so that the last resourceVersion comes from an event
		time.Sleep(5 * time.Second)

		// The server restarts.
		r.advanceServerVersion()
		r.server.Expire("configmaps")
		r.server.Forget()
		r.server.Put(configMap("a", "new"))
		time.Sleep(2 * time.Second)

		r.wantFound("a", "new")
		expect.Equal(t, "lists since the restart", r.countFullLists(), 1)
	})
}

// While a kind has no events, the watch cache of an older server stays behind etcd, and refuses
// lists at etcd's resourceVersion. So the informer must list again without one.
func TestListAgainWithoutEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "m"))
		r.server.RefuseInitialEvents()
		r.fillCache()
		time.Sleep(5 * time.Second)

		r.advanceServerVersion()
		r.server.Expire("configmaps")
		time.Sleep(5 * time.Second)

		expect.Equal(t, "lists, including the first", r.countFullLists(), 2)
		for _, req := range r.server.Requests() {
			if req.Verb == servertest.List && req.Query.Has("resourceVersion") {
				t.Errorf("got a list with %v, want no resourceVersion", req.Query)
			}
		}
	})
}

// If a streaming list fails, or never sends its final bookmark, the informer sends a plain list.
func TestStreamedListFallsBack(t *testing.T) {
	const maxSilence = 10 * time.Second // how long the informer waits for the next initial object
	type testCase struct {
		err      error
		pause    time.Duration // before each event
		events   []string
		wantWait time.Duration
	}
	tests := map[string]testCase{
		"status 500": {err: errOutOfOrder, wantWait: 0},
		"error event": {
			pause: 2 * time.Second, events: []string{internalErrorEvent}, wantWait: 2 * time.Second,
		},
		"no bookmark, ends":  {pause: 2 * time.Second, events: []string{addedEvent}, wantWait: maxSilence},
		"no bookmark, quiet": {pause: time.Hour, events: []string{addedEvent}, wantWait: maxSilence},
		"no bookmark, busy": {
			pause:  4 * time.Second,
			events: []string{addedEvent, addedEvent, modifiedEvent, addedEvent, modifiedEvent, addedEvent},
			// Only the two events before the first modification can be initial objects.
			wantWait: 2*4*time.Second + maxSilence,
		},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		readLog := logged()
		r := start(t, cache.Options{}, configMap("a", "m"))
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			if !isStreamingList(req) {
				return serve()
			}
			if tc.err != nil {
				return nil, tc.err
			}
			return scriptedWatch(tc.pause, tc.events...), nil
		})
		began := time.Now()

		r.wantListed([]string{"a/m"})

		expect.Equal(t, "wait", time.Since(began), tc.wantWait)
		wantNotContains(t, "log", readLog(), `"error"=`) // client-go may warn of the missing bookmark
	})
}

// If a resumed watch ends with an error event, the informer reloads its objects.
func TestErrorEventInResumedWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		r.fillCache()
		time.Sleep(5 * time.Second)
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			if req.Verb == servertest.Watch && !isStreamingList(req) {
				return scriptedWatch(2*time.Second, internalErrorEvent), nil
			}
			return serve()
		})

		r.server.Cut("configmaps")
		r.server.Put(configMap("a", "m"))
		time.Sleep(4 * time.Second)

		r.wantListed([]string{"a/m"})
	})
}

// If only watching is forbidden, the cache keeps working by listing repeatedly, and logs advice.
func TestListWithoutWatchPermission(t *testing.T) {
	runs := 100
	if testing.Short() {
		runs = 20
	}
	for range runs { // the refusal of the watch races with the first read
		synctest.Test(t, func(t *testing.T) {
			readLog := logged()
			r := start(t, cache.Options{}, configMap("a", "first"))
			r.failRequests(servertest.Watch, forbidden("cannot watch"))
			r.wantListed([]string{"a/first"})

			r.server.Put(configMap("a", "second"))
			time.Sleep(2 * time.Second)

			r.wantListed([]string{"a/first", "a/second"})
			expect.Contains(t, "log", readLog(), "allow list and watch")
		})
	}
}

// In a burst, a server closes watches that fall behind. That is no failure if they deliver events.
func TestShortWatchesWithEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		readLog := logged()
		r := start(t, cache.Options{})
		r.fillCache()

		for i := range 5 {
			r.server.Put(configMap("a", fmt.Sprint("m", i)))
			time.Sleep(100 * time.Millisecond)
			r.server.Cut("configmaps")
		}

		expect.Equal(t, "listed objects", len(r.list()), 5)
		expect.Equal(t, "log", readLog(), "")
	})
}

// The context of a user's error handler has a logger that names the failing kind.
func TestWatchErrorHandlerGetsTheLogger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		readLog := logged()
		onError := func(ctx context.Context, _ *toolscache.Reflector, _ error) {
			log.FromContext(ctx).Info("from the handler")
		}
		r := start(t, cache.Options{DefaultWatchErrorHandler: onError})
		r.server.Refuse("configmaps", forbidden("no rights"))

		r.informer(&corev1.ConfigMap{}, cache.BlockUntilSynced(false))
		synctest.Wait()

		expect.Contains(t, "log", readLog(), `"from the handler" "kind"="/v1, Kind=ConfigMap"`)
	})
}
