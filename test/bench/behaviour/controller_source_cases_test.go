// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllertest"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/source"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// sourceCases cover sources, and the test doubles that programs give them as informers.
func sourceCases() []testCase {
	return inArea("controller", []testCase{
		{name: "source: names", run: kindSourceNames},
		{name: "source: a type that embeds Informer", run: embeddedInformerSource},
		{name: "source: its fields stay out of the log", run: sourceFieldsAreNotLogged},
		{name: "source: a nil pointer as the handler of a channel", run: channelSourceWithNil},
		{name: "source: the context of a handler", run: handlerContextLifetime,
			why: "the context of an event handler ends with the controller"},
		{name: "source: a stub of an informer", run: sourcesAcceptStubs},
		{name: "fake informer: a handler calls it", run: fakeInformerIsReentrant},
		{name: "fake informer: its name, and an index twice", run: fakeInformerNameAndIndexes},
		{name: "fake informer: a late handler", run: fakeInformerLateHandler,
			why: "a handler that is added later gets them"},
	})
}

// runControllerWithSource runs a controller with one source, and returns the error of its Start.
func runControllerWithSource(t *testing.T, name string, opts controller.Options, src source.Source) error {
	opts.Reconciler = nothing
	opts.SkipNameValidation = new(true)
	c, err := controller.NewUnmanaged(name, opts)
	must(t, err)
	must(t, c.Watch(src))
	return c.Start(contextWithTimeout(t))
}

// kindSourceNames checks how a Kind source prints itself in logs and errors.
func kindSourceNames(t *testing.T, o *outcome) {
	nameFor := func(obj client.Object) string {
		return fmt.Sprint(source.Kind(nil, obj, &handler.EnqueueRequestForObject{}))
	}
	metadata := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}}

	o.expect(t, "name", nameFor(&corev1.Pod{}), "kind source: *v1.Pod")
	o.expect(t, "name", nameFor(widget("", "")), "kind source: *unstructured.Unstructured[example.com/v1 Widget]")
	o.expect(t, "name", nameFor(metadata), "kind source: *v1.PartialObjectMetadata[v1 Pod]")
	o.expect(t, "name", nameFor(nil), "kind source: unknown type")
}

// sourceThatWaits is a user's source that adds WaitForSync to source.Informer.
type sourceThatWaits struct{ source.Informer }

func (*sourceThatWaits) WaitForSync(context.Context) error { return errors.New("its own error") }

// embeddedInformerSource checks that the controller calls WaitForSync of the outer type.
func embeddedInformerSource(t *testing.T, o *outcome) {
	src := &sourceThatWaits{source.Informer{
		Informer: controllertest.NewFakeInformer(),
		Handler:  &handler.EnqueueRequestForObject{},
	}}

	err := runControllerWithSource(t, "embeds", controller.Options{}, src)
	o.expectErrorContains(t, "start", err, "its own error")
}

// sourceWithToken is a user's source without a String method.
type sourceWithToken struct{ token string }

func (sourceWithToken) Start(context.Context, queue) error { return errors.New("broken") }

// sourceFieldsAreNotLogged checks that logs and errors name a source by its type, because its
// fields may hold secrets.
func sourceFieldsAreNotLogged(t *testing.T, o *outcome) {
	var lines sequence
	opts := controller.Options{Logger: loggerInto(&lines)}

	err := runControllerWithSource(t, "fields", opts, sourceWithToken{token: "private"})

	logAndError := fmt.Sprint(&lines, err)
	o.expect(t, "type", strings.Contains(logAndError, "sourceWithToken"), true)
	o.expect(t, "field", strings.Contains(logAndError, "private"), false)
}

// channelSourceWithNil checks that a Channel source starts with a nil pointer as its handler, but
// not with a nil channel.
func channelSourceWithNil(t *testing.T, o *outcome) {
	c, q := startUnmanaged(t, controller.Options{}, nothing)

	var nilPointer *handler.EnqueueRequestForObject
	err := source.Channel(make(chan event.GenericEvent), nilPointer).Start(t.Context(), q)
	o.expect(t, "start", err, "ok")

	err = c.Watch(source.Channel[client.Object](nil, &handler.EnqueueRequestForObject{}))
	o.expect(t, "without a channel, while the controller runs", err, "error")
}

// handlerContextLifetime checks whether a handler's context is canceled when the handler returns.
func handlerContextLifetime(t *testing.T, o *outcome) {
	var handlerCtx context.Context
	informer := controllertest.NewFakeInformer()
	src := &source.Informer{Informer: informer, Handler: handler.Funcs{
		CreateFunc: func(ctx context.Context, _ event.CreateEvent, _ queue) { handlerCtx = ctx },
	}}
	must(t, src.Start(t.Context(), &added{}))

	informer.Add(newConfigMap("ns", "a", nil)) // calls the handler synchronously

	o.expect(t, "after the call", handlerCtx.Err(), perLibrary{upstream: "canceled", wherry: "ok"})
}

// stubCache has one informer, which has synced.
type stubCache struct{ cache.Cache }

func (stubCache) WaitForCacheSync(context.Context) bool { return true }

func (stubCache) GetInformer(context.Context, client.Object, ...cache.InformerGetOption) (cache.Informer, error) {
	return stubInformer{}, nil
}

// stubInformer can only add and remove handlers. Any other method panics.
type stubInformer struct{ cache.Informer }

func (stubInformer) RemoveEventHandler(toolscache.ResourceEventHandlerRegistration) error { return nil }

func (stubInformer) AddEventHandlerWithOptions(
	toolscache.ResourceEventHandler, toolscache.HandlerOptions,
) (toolscache.ResourceEventHandlerRegistration, error) {
	return stubRegistration{}, nil
}

// stubRegistration has synced, but has no DoneChecker to wait on.
type stubRegistration struct{}

func (stubRegistration) HasSynced() bool                          { return true }
func (stubRegistration) HasSyncedChecker() toolscache.DoneChecker { return nil }

// sourcesAcceptStubs checks that the Informer and Kind sources need no more than the stubs above.
func sourcesAcceptStubs(t *testing.T, o *outcome) {
	informerSource := &source.Informer{Informer: stubInformer{}, Handler: &handler.EnqueueRequestForObject{}}
	o.expectNoPanic(t, "informer", func() { must(t, informerSource.Start(t.Context(), &added{})) })

	kindSource := source.Kind[client.Object](stubCache{}, &corev1.Pod{}, &handler.EnqueueRequestForObject{})
	must(t, kindSource.Start(t.Context(), &added{}))
	o.expect(t, "kind", kindSource.WaitForSync(contextWithTimeout(t)), "ok")
}

// fakeInformerIsReentrant checks that a handler can call its informer without a deadlock.
func fakeInformerIsReentrant(t *testing.T, o *outcome) {
	informer := controllertest.NewFakeInformer(controllertest.Synced)
	synced := make(chan bool, 1)
	_, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(obj any) { informer.Delete(obj.(metav1.Object)) },
		DeleteFunc: func(any) {
			synced <- informer.HasSynced()
			close(synced)
		},
	})
	must(t, err)

	go informer.Add(newConfigMap("ns", "a", nil))

	select {
	case got := <-synced:
		o.expect(t, "synced", got, true)
	case <-time.After(timeout):
		t.Error("the handler hangs")
	}
}

// fakeInformerNameAndIndexes checks the name of its checker, and that a duplicate index is
// accepted.
func fakeInformerNameAndIndexes(t *testing.T, o *outcome) {
	informer := controllertest.NewFakeInformer()
	o.expect(t, "name", informer.HasSyncedChecker().Name(), "FakeInformer")

	for range 2 {
		err := informer.AddIndexers(toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc})
		o.expect(t, "index", err, "ok")
	}
}

// fakeInformerLateHandler checks whether a new handler is told about existing objects.
func fakeInformerLateHandler(t *testing.T, o *outcome) {
	informer := controllertest.NewFakeInformer()
	informer.Add(newConfigMap("ns", "a", nil))

	events := 0
	_, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: func(any) { events++ }})
	must(t, err)

	o.expect(t, "events", events, perLibrary{upstream: 0, wherry: 1})
}
