// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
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

// sourceCases are about sources, and the fake informer that tests give them.
func sourceCases() []testCase { return slices.Concat(sourceOwnCases(), sourceDoubleCases()) }

// sourceStart returns the result of Start of a controller with one source.
func sourceStart(ctx context.Context, t *testing.T, name string, opts controller.Options, src source.Source) error {
	opts.Reconciler, opts.SkipNameValidation = nothing, new(true)
	c, err := controller.NewUnmanaged(name, opts)
	must(t, err)
	must(t, c.Watch(src))
	return c.Start(ctx)
}

// sourceThatWaits is a user's source that adds WaitForSync to source.Informer.
type sourceThatWaits struct{ source.Informer }

func (*sourceThatWaits) WaitForSync(context.Context) error { return errors.New("its own error") }

// sourceWithToken is a user's source without a String method.
type sourceWithToken struct{ token string }

func (sourceWithToken) Start(context.Context, queue) error { return errors.New("broken") }

// sourceStubCache has one informer, which has synced.
type sourceStubCache struct{ cache.Cache }

func (sourceStubCache) WaitForCacheSync(context.Context) bool { return true }

func (sourceStubCache) GetInformer(context.Context, client.Object, ...cache.InformerGetOption) (cache.Informer, error) {
	return sourceStubInformer{}, nil
}

type sourceStubInformer struct{ cache.Informer }

func (sourceStubInformer) RemoveEventHandler(toolscache.ResourceEventHandlerRegistration) error {
	return nil
}

func (sourceStubInformer) AddEventHandlerWithOptions(toolscache.ResourceEventHandler, toolscache.HandlerOptions) (toolscache.ResourceEventHandlerRegistration, error) {
	return sourceStubRegistration{}, nil
}

type sourceStubRegistration struct{}

func (sourceStubRegistration) HasSynced() bool                          { return true }
func (sourceStubRegistration) HasSyncedChecker() toolscache.DoneChecker { return nil }

func sourceOwnCases() []testCase {
	itself := &handler.EnqueueRequestForObject{}
	return []testCase{
		{"controller", "source: names", "", func(_ *testing.T, o *outcome) {
			partial := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}}
			for _, obj := range []client.Object{&corev1.Pod{}, widget("", ""), partial, nil} {
				o.note("name", source.Kind(nil, obj, itself))
			}
		}},
		{"controller", "source: a type that embeds Informer", "", func(t *testing.T, o *outcome) {
			src := &sourceThatWaits{source.Informer{Informer: controllertest.NewFakeInformer(), Handler: itself}}
			o.note("start", part(t, "its own error", sourceStart(soon(t, timeout), t, "embeds", controller.Options{}, src)))
		}},
		{"controller", "source: its fields stay out of the log", "", func(t *testing.T, o *outcome) {
			var lines sequence
			opts := controller.Options{Logger: funcr.New(func(_, args string) { lines.add(args) }, funcr.Options{})}
			lines.add(fmt.Sprint(sourceStart(soon(t, timeout), t, "fields", opts, sourceWithToken{token: "private"})))
			o.note("type", strings.Contains(lines.String(), "sourceWithToken"))
			o.note("field", strings.Contains(lines.String(), "private"))
		}},
		{"controller", "source: a nil pointer as the handler of a channel", "", func(t *testing.T, o *outcome) {
			d, q := startUnmanaged(t, controller.Options{}, nothing)
			var none *handler.EnqueueRequestForObject
			o.note("start", source.Channel(make(chan event.GenericEvent), none).Start(t.Context(), q))
			o.note("without a channel, while the controller runs", d.Watch(source.Channel[client.Object](nil, itself)))
		}},
		{"controller", "source: the context of a handler", "the context of an event handler ends with the controller", func(t *testing.T, o *outcome) {
			var got context.Context
			informer := controllertest.NewFakeInformer()
			h := handler.Funcs{CreateFunc: func(ctx context.Context, _ event.CreateEvent, _ queue) { got = ctx }}
			must(t, (&source.Informer{Informer: informer, Handler: h}).Start(t.Context(), &added{}))
			informer.Add(newConfigMap("ns", "a", nil))
			o.note("after the call", got.Err())
		}},
	}
}

func sourceDoubleCases() []testCase {
	itself := &handler.EnqueueRequestForObject{}
	return []testCase{
		{"controller", "source: a stub of an informer", "", func(t *testing.T, o *outcome) {
			o.note("informer", tried(func() {
				must(t, (&source.Informer{Informer: sourceStubInformer{}, Handler: itself}).Start(t.Context(), &added{}))
			}))
			src := source.Kind[client.Object](sourceStubCache{}, &corev1.Pod{}, itself)
			must(t, src.Start(t.Context(), &added{}))
			o.note("kind", src.WaitForSync(soon(t, timeout)))
		}},
		{"controller", "fake informer: a handler calls it", "", func(t *testing.T, o *outcome) {
			informer, done := controllertest.NewFakeInformer(controllertest.Synced), make(chan struct{})
			must(t, errorOf(informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
				AddFunc:    func(obj any) { informer.Delete(obj.(metav1.Object)) },
				DeleteFunc: func(any) { o.note("synced", informer.HasSynced()); close(done) },
			})))
			go informer.Add(newConfigMap("ns", "a", nil))
			select {
			case <-done:
			case <-time.After(timeout):
				t.Error("the handler hangs")
			}
		}},
		{"controller", "fake informer: its name, and an index twice", "", func(_ *testing.T, o *outcome) {
			informer := controllertest.NewFakeInformer()
			o.note("name", informer.HasSyncedChecker().Name())
			for range 2 {
				o.note("index", informer.AddIndexers(toolscache.Indexers{toolscache.NamespaceIndex: toolscache.MetaNamespaceIndexFunc}))
			}
		}},
		{"controller", "fake informer: a late handler", "a handler that is added later gets them", func(t *testing.T, o *outcome) {
			informer, events := controllertest.NewFakeInformer(), 0
			informer.Add(newConfigMap("ns", "a", nil))
			must(t, errorOf(informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: func(any) { events++ }})))
			o.note("events", events)
		}},
	}
}
