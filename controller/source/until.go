// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"
	"errors"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/internal/sources"
	"github.com/wherry-dev/wherry/internal/routing"
)

// Until returns a source that delivers the events of src until ctx ends. Then
// it removes its handler from the informer, while the controller continues.
// This is how to end one watch of a running controller:
//
//	ctx, unwatch := context.WithCancel(ctx)
//	err := c.Watch(source.Until(ctx, source.Kind(…)))
//
// Keys that are already queued are still reconciled. The informer stays in the
// cache until cache.Informers.RemoveInformer is called. If ctx has already
// ended, the source starts but delivers nothing.
//
// Wrap each watch of a cluster that can stop before the controller does, and cancel ctx when you
// stop the cluster. Otherwise the controller may log an error, keep the cluster's cache in memory,
// or fail to start in its next leadership term.
//
// The log message "An EventSource has ended, the controller continues without it" means that the
// cache or informer of a watch has stopped, so the controller has dropped the watch. If the watch
// was meant to end, wrap it in Until. Otherwise, pass Watch a source of a running cache.
func Until[request comparable](ctx context.Context, src TypedSource[request]) TypedSyncingSource[request] {
	u := &baseSource[request]{}
	u.expired = func() bool { return !apiutil.IsNil(ctx) && ctx.Err() != nil || sources.IsExpired(src) }
	u.stopped = func() bool { return sources.CacheHasStopped(src) }
	u.name = sources.Name(src) + " (until its context ends)"
	u.watched = routing.WatchOf(src)
	u.validate = func() error {
		switch {
		case apiutil.IsNil(ctx):
			return errors.New("the context is nil")
		case src == nil:
			return sources.ErrNil
		}
		if v, ok := src.(interface{ Validate() error }); ok {
			return v.Validate()
		}
		return nil
	}
	u.start = func(running context.Context, queue workqueue.TypedRateLimitingInterface[request]) (Run, error) {
		if u.Expired() {
			return simpleRun{done: closedChannel}, nil
		}
		running, cancel := context.WithCancel(running)
		release := context.AfterFunc(ctx, cancel)
		context.AfterFunc(running, func() { release() }) // if the controller stops first, remove the callback from ctx
		inner, err := StartRun(running, src, queue)
		if err != nil {
			cancel()
			return nil, err
		}
		done := inner.Done()
		if done == closedChannel { // a user's source, which runs until its context ends
			done = running.Done()
		}
		return simpleRun{done: done, ends: sources.EndsWithDone(inner), wait: func(waiting context.Context) error {
			waiting, cancel := context.WithCancel(waiting)
			defer cancel()
			defer context.AfterFunc(ctx, cancel)()
			if err := inner.WaitForSync(waiting); !u.Expired() {
				return err
			}
			return nil // the watch has ended, so it must not delay the start
		}}, nil
	}
	return u
}
