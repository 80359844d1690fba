// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// This file has the fixture of forms_test.go. A form is the way in which a kind is cached: typed,
// unstructured or as metadata. Each form and API version has its own watch, so one can lag behind.

var (
	configMapsV2 = servertest.Resource{
		Name: "configmaps",
		Kind: schema.GroupVersionKind{Version: "v2", Kind: "ConfigMap"},
	}
	metadataForm = emptyConfigMap(apiutil.Metadata)
	typedForm    = emptyConfigMap(apiutil.Typed)
)

// readFailed is recorded in place of a value if the handler cannot get the object.
const readFailed = "none"

// twoForms acts like a controller that watches ConfigMaps in one form and reads them in another.
// For each event, its handler reads the object and records its value, which is the label "v".
type twoForms struct {
	*rig
	readForm     client.Object
	registration toolscache.ResourceEventHandlerRegistration
	readLog      func() string

	// backend has the objects. The rig's server forwards to it, so that a test can replace it.
	backend         atomic.Pointer[servertest.Server]
	readFormLag     atomic.Int64 // the time.Duration by which each event is delayed
	readFormRefusal atomic.Int32 // if set, the HTTP status with which requests fail

	handledEvents atomic.Int32
	lastRead      sync.Map // from an object's name to the value that the handler last read
}

// startTwoForms starts the informers of both forms and adds the handler. It needs a fake clock.
func startTwoForms(t *testing.T, opts cache.Options, watchedForm, readForm client.Object) *twoForms {
	opts.Mapper = servertest.New(configMapsV2).Mapper()
	f := &twoForms{rig: prepare(t, opts), readForm: readForm, readLog: logged()}
	f.backend.Store(servertest.New(configMapsV2))
	f.backend.Load().Put(labelledNamespace("a", "managed=yes"))

	var readFormStarted atomic.Bool
	isForReadForm := func(req *servertest.Request) bool {
		if watchedForm == metadataForm {
			return !strings.Contains(req.Header.Get("Accept"), "PartialObjectMetadata")
		}
		// Typed and unstructured requests look alike, so tell them apart by their order.
		return !readFormStarted.Load()
	}
	f.server.Intercept(func(req *servertest.Request, _ serveFunc) (*http.Response, error) {
		if isForReadForm(req) {
			return f.serveReadForm(req)
		}
		return f.backend.Load().RoundTrip(req.HTTP)
	})
	f.start()
	f.informer(readForm)
	readFormStarted.Store(true)

	f.registration = f.handle(f.informer(watchedForm), toolscache.ResourceEventHandlerFuncs{
		AddFunc:    f.onEvent,
		UpdateFunc: func(_, obj any) { f.onEvent(obj) },
		DeleteFunc: f.onEvent,
	})
	time.Sleep(3 * time.Second) // a watch that is cut right after its start would count as failed
	return f
}

// serveReadForm applies readFormRefusal and readFormLag to a request.
func (f *twoForms) serveReadForm(req *servertest.Request) (*http.Response, error) {
	if status := f.readFormRefusal.Load(); status != 0 {
		return nil, servertest.Failure(int(status), "", "refused")
	}
	resp, err := f.backend.Load().RoundTrip(req.HTTP)
	if err == nil && req.Verb == servertest.Watch {
		resp.Body = laggingBody{ReadCloser: resp.Body, ctx: req.HTTP.Context(), lag: &f.readFormLag}
	}
	return resp, err
}

// laggingBody delays each event of a watch. The delays of queued events add up.
type laggingBody struct {
	io.ReadCloser
	ctx context.Context
	lag *atomic.Int64
}

func (b laggingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if endsEvent := n > 0 && p[n-1] == '\n'; endsEvent {
		select {
		case <-time.After(time.Duration(b.lag.Load())):
		case <-b.ctx.Done():
		}
	}
	return n, err
}

func (f *twoForms) onEvent(obj any) {
	f.handledEvents.Add(1)
	name, _ := toolscache.DeletionHandlingObjectToName(obj)
	f.lastRead.Store(name.Name, f.readValue(name.Name))
}

// readValue returns an object's value from the cache of the read form, or readFailed.
func (f *twoForms) readValue(name string) string {
	obj := f.readForm.DeepCopyObject().(client.Object)
	if err := f.cache.Get(f.Context(), key("a", name), obj); err != nil {
		return readFailed
	}
	return obj.GetLabels()["v"]
}

// setValue creates or updates an object on the server.
func (f *twoForms) setValue(name, value string) {
	f.backend.Load().Put(configMap("a", name, labelled("v", value)))
}

func (f *twoForms) delayReadForm(lag time.Duration) { f.readFormLag.Store(int64(lag)) }

// wantHandlerRead checks which value the handler has last read for an object.
func (f *twoForms) wantHandlerRead(name, want string) {
	f.Helper()
	synctest.Wait()
	got, _ := f.lastRead.Load(name)
	expect.Equal(f.T, "value that the handler has read for "+name, fmt.Sprint(got), want)
}

func (f *twoForms) wantHandledEvents(want int32) {
	f.Helper()
	synctest.Wait()
	expect.Equal(f.T, "handled events", f.handledEvents.Load(), want)
}

// wantLagWarnings checks how often the cache has logged that one form is far behind.
func (f *twoForms) wantLagWarnings(want int) {
	f.Helper()
	got := strings.Count(f.readLog(), "with the same Go type and API version")
	expect.Equal(f.T, "warnings about a late form", got, want)
}
