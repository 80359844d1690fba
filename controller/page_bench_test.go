// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/controller/controllertest"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
)

// BenchmarkEventWithDebugPage measures an update and the reconcile that it causes, while the
// controller records everything for the debug page. The page keeps 500 objects.
func BenchmarkEventWithDebugPage(b *testing.B) {
	for _, objects := range []int{1, 400, 5000} {
		b.Run(fmt.Sprint("objects=", objects), func(b *testing.B) {
			informer, reconciled := startRecordingController(b)

			version := 1
			b.ReportAllocs()
			for b.Loop() {
				before := pod(strconv.Itoa(version % objects))
				after := pod(before.Name)
				version++
				after.ResourceVersion = strconv.Itoa(version)
				after.Spec.Hostname = after.ResourceVersion

				informer.Update(before, after)
				<-reconciled
			}
		})
	}
}

// startRecordingController returns an informer of a running controller, and a channel that gets a
// value in each reconcile.
func startRecordingController(b *testing.B) (*controllertest.FakeInformer, <-chan struct{}) {
	reconciled := make(chan struct{})
	signal := reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
		reconciled <- struct{}{}
		return reconcile.Result{}, nil
	})
	c, err := NewUnmanaged("page", Options{Reconciler: signal, Logger: logr.Discard(), EnableWarmup: new(true)})
	if err != nil {
		b.Fatal(err)
	}
	informer := controllertest.NewFakeInformer()
	if err := c.Watch(&source.Informer{Informer: informer, Handler: &handler.EnqueueRequestForObject{}}); err != nil {
		b.Fatal(err)
	}

	recording := c.(*controller[reconcile.Request])
	if err := recording.Warmup(b.Context()); err != nil {
		b.Fatal(err)
	}
	recording.history.RecordAll() // as a page does; a real one would show all later tests' controllers too
	ended := make(chan error, 1)
	go func() { ended <- c.Start(b.Context()) }()
	b.Cleanup(func() {
		if err := <-ended; err != nil {
			b.Error(err)
		}
	})
	return informer, reconciled
}
