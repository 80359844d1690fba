// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/features"
	featuretesting "k8s.io/client-go/features/testing"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
)

type serveFunc = func() (*http.Response, error)

// maxBackoff is the longest delay of client-go's reflector, and some time for the requests after it.
const maxBackoff = 65 * time.Second

const (
	internalErrorEvent = `{"type":"ERROR","object":{"apiVersion":"v1","kind":"Status","status":"Failure","reason":"InternalError","code":500}}`
	addedEvent         = `{"type":"ADDED","object":{"apiVersion":"v1","kind":"ConfigMap","metadata":{"namespace":"a","name":"m","resourceVersion":"11"}}}`
)

func streamsList(req *servertest.Request) bool { return req.Query.Has("sendInitialEvents") }

// slowEvents is the body of a watch that sends one event after each pause, and then ends.
type slowEvents struct {
	pause  time.Duration
	events []string
	closed chan struct{}
	unread strings.Reader // the rest of the current event
}

func watchWith(pause time.Duration, events ...string) (*http.Response, error) {
	answer := servertest.Reply(http.StatusOK, nil)
	answer.Body = &slowEvents{pause: pause, events: events, closed: make(chan struct{})}
	return answer, nil
}

func (s *slowEvents) Read(p []byte) (int, error) {
	if s.unread.Len() > 0 {
		return s.unread.Read(p)
	}
	if len(s.events) == 0 {
		return 0, io.EOF
	}
	select {
	case <-s.closed:
		return 0, io.EOF
	case <-time.After(s.pause):
	}
	s.unread.Reset(s.events[0])
	s.events = s.events[1:]
	return s.unread.Read(p)
}

func (s *slowEvents) Close() error {
	close(s.closed)
	return nil
}

// After a first list with several pages, the reflector asks for its last version with a limit. A server answers that with
// exactly the old state, from which it cannot watch after a restart.
func TestRestartAfterPagedList(t *testing.T) {
	for _, objects := range []int{501, 5001} {
		within(t, func(t *testing.T) {
			r := start(t, cache.Options{})
			r.server.RefuseInitialEvents()
			for n := range objects {
				r.server.Put(configMap("a", fmt.Sprint("m", n)))
			}
			r.want(len(r.list()), objects)
			r.server.Put(configMap("a", "m0"))
			time.Sleep(5 * time.Second)
			r.server.Put(object(widgetKind, "a", "other"))
			r.server.Expire("configmaps")
			r.server.Forget()
			r.server.Put(configMap("a", "new"))
			time.Sleep(2 * time.Second)
			r.wantFound("a", "new")
			r.want(r.wholeLists(), 1)
		})
	}
}

// wholeLists counts the lists that the server got, without the requests for its version.
func (r *rig) wholeLists() (n int) {
	for _, req := range r.server.Requests() {
		if req.Verb == servertest.List && req.Query.Get("limit") != "1" {
			n++
		}
	}
	return n
}

// The watch cache of an older server stays behind etcd while a kind has no events, and refuses lists with etcd's version.
func TestListAgainWithoutEvents(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "m"))
		r.server.RefuseInitialEvents()
		r.list()
		time.Sleep(5 * time.Second)
		r.server.Put(object(widgetKind, "a", "other"))
		r.server.Expire("configmaps")
		time.Sleep(5 * time.Second)
		r.want(r.wholeLists(), 2)
		for _, req := range r.server.Requests() {
			if req.Verb == servertest.List && req.Query.Has("resourceVersion") {
				r.Fatalf("got a list with %v, want no resourceVersion", req.Query)
			}
		}
	})
}

func TestStreamedListFallsBack(t *testing.T) {
	modified := strings.Replace(addedEvent, "ADDED", "MODIFIED", 1)
	for name, c := range map[string]struct {
		answer serveFunc
		takes  time.Duration
	}{
		"status 500": {func() (*http.Response, error) {
			return nil, servertest.Failure(500, metav1.StatusReasonInternalError, "out of order")
		}, 0},
		"error event":        {func() (*http.Response, error) { return watchWith(2*time.Second, internalErrorEvent) }, 2 * time.Second},
		"no bookmark, ends":  {func() (*http.Response, error) { return watchWith(2*time.Second, addedEvent) }, 10 * time.Second},
		"no bookmark, quiet": {func() (*http.Response, error) { return watchWith(time.Hour, addedEvent) }, 10 * time.Second},
		"no bookmark, busy": {func() (*http.Response, error) {
			return watchWith(4*time.Second, addedEvent, addedEvent, modified, addedEvent, modified, addedEvent)
		}, 18 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				lines := logged()
				r := start(t, cache.Options{}, configMap("a", "m"))
				r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
					if streamsList(req) {
						return c.answer()
					}
					return serve()
				})
				began := time.Now()
				r.want(r.list(), "[a/m]")
				r.want(time.Since(began), c.takes)
				r.wantInText(lines(), `"error"=`, false) // client-go warns of the missing bookmark
			})
		})
	}
}

func TestErrorEventInResumedWatch(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		r.list()
		time.Sleep(5 * time.Second)
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			if req.Verb == servertest.Watch && !streamsList(req) {
				return watchWith(2*time.Second, internalErrorEvent)
			}
			return serve()
		})
		r.server.Cut("configmaps")
		r.server.Put(configMap("a", "m"))
		time.Sleep(4 * time.Second)
		r.want(r.list(), "[a/m]")
	})
}

// The cache decodes JSON and protobuf, so it asks for nothing else, however client-go is configured.
func TestCBOREnabled(t *testing.T) {
	featuretesting.SetFeatureDuringTest(t, features.ClientsAllowCBOR, true)
	featuretesting.SetFeatureDuringTest(t, features.ClientsPreferCBOR, true)
	type typedWidget struct{ metav1.PartialObjectMetadata }
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(widgetKind, &typedWidget{})
	for _, contentType := range []string{"", runtime.ContentTypeCBOR} {
		for _, obj := range []client.Object{&typedWidget{}, &unstructured.Unstructured{}, &metav1.PartialObjectMetadata{}} {
			within(t, func(t *testing.T) {
				r := &rig{T: t, server: servertest.New()}
				r.server.RefuseInitialEvents()
				r.server.Put(object(widgetKind, "a", "w"))
				config := r.server.Config()
				config.ContentType = contentType
				var err error
				r.cache, err = cache.New(config, cache.Options{Scheme: scheme, Mapper: r.server.Mapper()})
				r.must(err)
				r.start()
				obj.GetObjectKind().SetGroupVersionKind(widgetKind)
				r.must(r.cache.Get(t.Context(), key("a", "w"), obj, client.UnsafeDisableDeepCopy))
				for _, req := range r.server.Requests() {
					if accept := req.Header.Get("Accept"); strings.Contains(accept, "cbor") {
						t.Errorf("%T, content type %q: %s accepts %s", obj, contentType, req, accept)
					}
				}
			})
		}
	}
}

func TestListWithoutWatchPermission(t *testing.T) {
	runs := 100
	if testing.Short() {
		runs = 20
	}
	for range runs { // the refusal of the watch races with the first read
		within(t, func(t *testing.T) {
			lines := logged()
			r := start(t, cache.Options{}, configMap("a", "m"))
			r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
				if req.Verb == servertest.Watch {
					return nil, servertest.Failure(403, metav1.StatusReasonForbidden, "cannot watch")
				}
				return serve()
			})
			r.want(r.list(), "[a/m]")
			r.server.Put(configMap("a", "n"))
			time.Sleep(2 * time.Second)
			r.want(r.list(), "[a/m a/n]")
			r.wantInText(lines(), "allow list and watch", true)
		})
	}
}

// In a burst, a server closes watches that fall behind. That is no failure as long as they bring events.
func TestShortWatchesWithEvents(t *testing.T) {
	within(t, func(t *testing.T) {
		lines := logged()
		r := start(t, cache.Options{})
		r.list()
		for n := range 5 {
			r.server.Put(configMap("a", fmt.Sprint("m", n)))
			time.Sleep(100 * time.Millisecond)
			r.server.Cut("configmaps")
		}
		r.want(len(r.list()), 5)
		r.want(lines(), "")
	})
}
