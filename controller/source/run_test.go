// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// No source in these tests has an event, so they are started with a nil queue.

package source

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/controller/controllertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// customSource is a user's source that embeds Informer, but has its own methods. It never syncs.
type customSource struct {
	Informer
	startErr error           // what Start returns
	startCtx context.Context // what Start was called with
}

func (s *customSource) Validate() error  { return nil }
func (s *customSource) wasStarted() bool { return s.startCtx != nil }

func (s *customSource) Start(ctx context.Context, _ queue) error {
	s.startCtx = ctx
	return s.startErr
}

func (*customSource) WaitForSync(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// Embedding Informer promotes its StartRun method, which must not bypass the source's own methods.
func TestStartRunUsesTheMethodsOfAnEmbeddingSource(t *testing.T) {
	cancelledCtx, cancel := context.WithCancel(t.Context())
	cancel()
	src := &customSource{}

	run, err := StartRun(t.Context(), src, nil)
	if err != nil {
		t.Fatal(err)
	}

	expect.Equal(t, "the source's own Start was called", src.wasStarted(), true)
	expect.ErrorIs(t, "the source's own WaitForSync", run.WaitForSync(cancelledCtx), context.Canceled)
}

// Done is closed only after the context has ended and the handler is removed from the informer.
func TestRunLastsUntilItsHandlerIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		informer := controllertest.NewFakeInformer()
		plain := &Informer{Informer: informer, Handler: enqueueObject}
		for name, src := range map[string]Source{"Informer": plain, "Until": Until(t.Context(), plain)} {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Minute, cancel)
			run, err := StartRun(ctx, src, nil)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}

			<-run.Done()

			expect.ErrorIs(t, name+": the context", ctx.Err(), context.Canceled)
			expect.Equal(t, name+": handlers left", informer.Handlers(), 0)
		}
	})
}

// Start passes on the error of the informer or source that it wraps.
func TestStartReturnsTheError(t *testing.T) {
	wantErr := errors.New("boom")

	t.Run("Informer cannot add its handler", func(t *testing.T) {
		src := &Informer{Informer: stubInformer{addErr: wantErr}, Handler: enqueueObject}

		err := src.Start(t.Context(), nil)

		expect.ErrorIs(t, "Start", err, wantErr)
	})

	t.Run("Until cannot start its source", func(t *testing.T) {
		inner := &customSource{startErr: wantErr}

		err := Until(t.Context(), inner).Start(t.Context(), nil)

		expect.ErrorIs(t, "Start", err, wantErr)
		expect.ErrorIs(t, "the inner source's context", inner.startCtx.Err(), context.Canceled)
	})
}

// A watch that the user has ended must neither delay nor fail the start of its controller.
func TestUntilNeitherWaitsNorStartsAfterItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		watchCtx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		// This source never syncs, so WaitForSync blocks until watchCtx ends.
		early := &customSource{}
		run, _ := start(t, t.Context(), Until(watchCtx, early), nil)
		expect.ErrorIs(t, "WaitForSync across the end", run.WaitForSync(t.Context()), nil)
		expect.Equal(t, "a source is started before the end", early.wasStarted(), true)

		late := &customSource{}
		run, _ = start(t, t.Context(), Until(watchCtx, late), nil)
		expect.ErrorIs(t, "WaitForSync after the end", run.WaitForSync(t.Context()), nil)
		expect.Equal(t, "a source is started after the end", late.wasStarted(), false)
	})
}

// countingContext never ends, and counts the callbacks that context.AfterFunc has registered on it.
type countingContext struct {
	context.Context
	done      chan struct{} // not nil, or context.AfterFunc would register nothing
	callbacks atomic.Int32
}

func (c *countingContext) Done() <-chan struct{} { return c.done }

func (c *countingContext) AfterFunc(func()) (stop func() bool) {
	c.callbacks.Add(1)
	return func() bool { return c.callbacks.Add(-1) >= 0 }
}

// The context of Until may outlive many runs. Each must remove its callbacks, or they would leak.
func TestStoppedUntilLeavesNothingInItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		watchCtx := &countingContext{Context: context.Background(), done: make(chan struct{})}

		_, syncErr := runSourceFor(t, Until(watchCtx, &customSource{}), time.Second)
		synctest.Wait()

		expect.ErrorIs(t, "WaitForSync", syncErr, context.DeadlineExceeded)
		expect.Equal(t, "callbacks left", watchCtx.callbacks.Load(), 0)
	})
}
