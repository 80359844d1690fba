// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/cache/packed"
	"github.com/wherry-dev/wherry/internal/envelope"
	"github.com/wherry-dev/wherry/internal/expect"
)

// sourceSetup configures the Source of a fixture. The zero value is for typed ConfigMaps in all
// namespaces.
type sourceSetup struct {
	example       runtime.Object // an empty object of the Go type to store
	gvk           schema.GroupVersionKind
	scope         Scope
	config        Config
	contentType   string // for rest.Config
	clusterScoped bool
	optional      bool // the kind may be missing from the server
}

// fixture is a Source together with a fake API server, which is the Source's HTTP transport. Most
// tests do not run the informer, but list and watch as client-go's reflector would.
type fixture struct {
	*Source
	t *testing.T

	mu           sync.Mutex
	answers      []answer       // for the next requests; see answerWith
	requests     []string       // see takeRequests
	acceptHeader string         // of the latest request
	stream       *io.PipeWriter // the server's end of the latest watch
	log          []string       // the Source's log, and a line for each call of its Hooks
}

// run calls test with a new fixture, in the virtual time of a synctest bubble.
func (s sourceSetup) run(t *testing.T, test func(*testing.T, *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, must(s.newFixture(t))) })
}

// newFixture fills in the defaults of s, and creates the Source. It returns the error of New.
func (s sourceSetup) newFixture(t *testing.T) (f *fixture, err error) {
	f = &fixture{t: t}

	const noRateLimit = -1
	s.config.REST = cmp.Or(s.config.REST, &rest.Config{Host: "127.0.0.1", QPS: noRateLimit})
	s.config.REST.ContentType = s.contentType
	s.config.HTTP = &http.Client{Transport: f}
	s.config.Scheme = cmp.Or(s.config.Scheme, runtime.NewScheme())
	s.config.Log = funcr.New(func(_, line string) { f.record(line) }, funcr.Options{})
	s.config.IsOptional = func(schema.GroupVersionKind) bool { return s.optional }
	s.config.UnreadableError = func(gvk schema.GroupVersionKind, key types.NamespacedName, cause error) error {
		return fmt.Errorf("%s %s: %w", gvk.Kind, key, cause)
	}
	s.scope.Label = cmp.Or(s.scope.Label, labels.Everything())
	s.scope.Field = cmp.Or(s.scope.Field, fields.Everything())

	example := cmp.Or[runtime.Object](s.example, &corev1.ConfigMap{})
	gvk := cmp.Or(s.gvk, configMapKind)
	resource := gvk.GroupVersion().WithResource(strings.ToLower(gvk.Kind) + "s")
	mapping := &meta.RESTMapping{Resource: resource, Scope: meta.RESTScopeNamespace}
	if s.clusterScoped {
		mapping.Scope = meta.RESTScopeRoot
	}

	f.Source, err = New(&s.config, example, gvk, mapping, &s.scope, Hooks{
		Deleting:  func(*packed.Object) {},
		Forbidden: func() { f.record("Hooks.Forbidden") },
		Restored:  func() { f.record("Hooks.Restored") },
	})
	return f, err
}

// answerWith sets the responses to the next requests. Once they are used up, the server accepts
// watches and lets lists hang.
func (f *fixture) answerWith(answers ...answer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.answers = answers
}

// RoundTrip implements the fake server. A request without a response blocks until it is canceled.
func (f *fixture) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := f.respond(req)
	if resp == nil && err == nil {
		<-req.Context().Done()
		return nil, req.Context().Err()
	}
	return resp, err
}

// respond records req and returns its response, or nil if the request should hang.
func (f *fixture) respond(req *http.Request) (*http.Response, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	uri := must(url.QueryUnescape(req.URL.RequestURI()))
	f.requests = append(f.requests, strings.TrimPrefix(uri, "/api/v1/"))
	f.acceptHeader = req.Header.Get("Accept")

	switch {
	case len(f.answers) > 0:
		next := f.answers[0]
		f.answers = f.answers[1:]
		return next.toResponse()
	case req.URL.Query().Has("watch"):
		reader, writer := io.Pipe()
		context.AfterFunc(req.Context(), func() { _ = writer.Close() })
		f.stream = writer
		return jsonResponse(http.StatusOK, reader), nil
	default:
		return nil, nil
	}
}

// toResponse adds the headers that an API server would send with the answer.
func (a answer) toResponse() (*http.Response, error) {
	if a.err != nil {
		return nil, a.err
	}
	resp := jsonResponse(cmp.Or(a.code, http.StatusOK), io.NopCloser(strings.NewReader(a.body)))
	if envelope.Is([]byte(a.body)) {
		resp.Header.Set("Content-Type", runtime.ContentTypeProtobuf)
	}
	if a.code == http.StatusServiceUnavailable {
		resp.Header.Set("Retry-After", "1")
	}
	return resp, nil
}

func jsonResponse(code int, body io.ReadCloser) *http.Response {
	header := http.Header{"Content-Type": {runtime.ContentTypeJSON}}
	return &http.Response{StatusCode: code, Header: header, Body: body}
}

// record adds a line to the log.
func (f *fixture) record(line string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log = append(f.log, line)
}

// countLogs returns the number of log lines that contain text.
func (f *fixture) countLogs(text string) (count int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, line := range f.log {
		if strings.Contains(line, text) {
			count++
		}
	}
	return count
}

// takeRequests returns the URIs requested since the last call, without the prefix "/api/v1/".
func (f *fixture) takeRequests() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	requests := f.requests
	f.requests = nil
	return requests
}

// listAndStore serves a list, and stores the result as the informer would. It clears the recorded
// requests.
func (f *fixture) listAndStore(version string, itemsJSON ...string) {
	f.answerWith(listAnswer(version, itemsJSON...))
	list := must(f.listAll(f.t.Context(), metav1.ListOptions{}))
	f.takeRequests()

	var objects []any
	for _, obj := range must(meta.ExtractList(list)) {
		objects = append(objects, obj)
	}
	expect.ErrorIs(f.t, "Replace", f.shared.GetIndexer().Replace(objects, version), nil)
}

// The options of the two sorts of watch that a reflector opens.
var (
	resumedWatch = metav1.ListOptions{ResourceVersion: "7", TimeoutSeconds: new(int64(300))}
	streamedList = metav1.ListOptions{SendInitialEvents: new(true)}
)

// openWatch opens a watch as the reflector would, and stops it when the test ends.
func (f *fixture) openWatch(opts metav1.ListOptions) watch.Interface {
	w := must(f.watch(f.t.Context(), opts))
	f.t.Cleanup(w.Stop)
	synctest.Wait()
	return w
}

// emit makes the server send an event on the latest watch. It fails if the client has closed it.
func (f *fixture) emit(change watch.EventType, object string) error {
	_, err := fmt.Fprintf(f.stream, `{"type":%q,"object":%s}`+"\n", change, object)
	return err
}

// deliverEvent makes the server send an event, and returns what the reflector receives.
func (f *fixture) deliverEvent(w watch.Interface, change watch.EventType, object string) watch.Event {
	f.t.Helper()
	expect.Equal(f.t, "error of emit", f.emit(change, object), nil)
	return nextEvent(w)
}

// endWatch makes the server close the latest watch.
func (f *fixture) endWatch() {
	expect.Equal(f.t, "error of Close", f.stream.Close(), nil)
	synctest.Wait()
}

// The event types with which nextEvent reports that there is no event.
const (
	watchClosed watch.EventType = ""         // the zero value, from a closed channel
	noEvent     watch.EventType = "no event" // the watch is still open
)

// nextEvent returns the event that w has ready once all goroutines are blocked.
func nextEvent(w watch.Interface) watch.Event {
	defer synctest.Wait()
	synctest.Wait()
	select {
	case event := <-w.ResultChan():
		return event
	default:
		return watch.Event{Type: noEvent}
	}
}

// advance moves virtual time forward, and waits until all goroutines are blocked again.
func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}
