// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"
	"fmt"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/controller/internal/sources"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// Source adds a request to the queue for each event.
type Source = TypedSource[reconcile.Request]

// TypedSource adds keys of any comparable type to the queue.
type TypedSource[request comparable] interface {
	// Start starts to deliver events to the queue, until the context ends. It
	// must not block; start a goroutine for slow work. It is called by the
	// controller only.
	Start(context.Context, workqueue.TypedRateLimitingInterface[request]) error
}

// SyncingSource is a Source whose initial events can be waited for.
type SyncingSource = TypedSyncingSource[reconcile.Request]

// TypedSyncingSource is a TypedSource whose initial events can be waited for.
type TypedSyncingSource[request comparable] interface {
	TypedSource[request]

	// WaitForSync blocks until all objects that existed at the last start are
	// queued. If the context ends first, it returns an error with the reason
	// for the delay.
	WaitForSync(ctx context.Context) error
}

// Func is a function that implements Source.
type Func = TypedFunc[reconcile.Request]

// TypedFunc is a function that implements TypedSource. It must not block.
type TypedFunc[request comparable] func(context.Context, workqueue.TypedRateLimitingInterface[request]) error

var _ Source = Func(nil)

// Start calls f.
func (f TypedFunc[request]) Start(ctx context.Context, queue workqueue.TypedRateLimitingInterface[request]) error {
	if f == nil {
		return sources.ErrNil
	}
	return f(ctx, queue)
}

func (f TypedFunc[request]) String() string { return fmt.Sprintf("func source: %p", f) }
