// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
)

// podValue is an object that is no pointer.
type podValue struct{ *corev1.Pod }

// nameStub and keyStub panic in all methods but their own.
type (
	nameStub struct{ client.Object }
	keyStub  struct{ nameStub }
)

func (nameStub) GetName() string     { return "p" }
func (keyStub) GetNamespace() string { return "a" }

// The object of a channel's event needs only the methods that the handler calls. That also holds
// for a key that runs so often that its events are examined for a loop.
func TestChannelDeliversAnyObject(t *testing.T) {
	const sent = 20
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}}
	byName := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []reconcile.Request {
		return []reconcile.Request{request(obj.GetName())}
	})
	cases := map[string]client.Object{
		"pointer":          pod,
		"struct value":     podValue{pod},
		"stub with a key":  &keyStub{},
		"stub with a name": &nameStub{},
	}
	for name, obj := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			var reconciles atomic.Int32
			c := startController(t, uniqueName("channel"), func(context.Context, reconcile.Request) (reconcile.Result, error) {
				reconciles.Add(1)
				return reconcile.Result{}, nil
			})
			events := make(chan event.GenericEvent)
			must(t, c.Watch(source.Channel(events, byName)))

			for range sent {
				events <- event.GenericEvent{Object: obj}
				time.Sleep(10 * time.Millisecond)
			}

			expect.Equal(t, "reconciles", reconciles.Load(), sent)
			expect.Equal(t, "logged panics", len(c.lines.with("panic")), 0)
		})
	}
}
