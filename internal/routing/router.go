// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package routing

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
)

// AllReplicas is the identity under which the replicas of a sharded operator jointly hold the
// leader election Lease.
const AllReplicas = "shards.wherry.dev"

// Shard is implemented by the manager of a shard. A controller that is added to that manager calls
// NewRouter to get the Router for its requests.
type Shard interface {
	NewRouter(controller string, needsElection bool) Router
}

// A Router decides which of a controller's requests belong to a shard. It is safe for concurrent
// use.
type Router interface {
	// Add is called for each watch before it starts. It logs an error if the watch cannot work with
	// shards.
	Add(*Watch)

	// Owns reports whether the shard should reconcile key. sources holds the names of the sources
	// that queued the key, if they are known.
	Owns(ctx context.Context, key types.NamespacedName, sources []string) (bool, error)

	// Context is called when a watch starts, and returns the context for its event handler.
	Context(context.Context, *Watch) context.Context
}

// Watch describes an event source of a controller: either a kind in a cache, or a channel.
type Watch struct {
	Source string // the name of the source
	Cache  interface{ WaitForCacheSync(context.Context) bool }
	Object runtime.Object // an object of the watched kind

	// Reconciled is set if the controller reconciles the watched kind itself, meaning that each event
	// queues a request for the event's own object.
	Reconciled bool

	// Channel is the channel of a channel source, and is used only for comparison. If it is set,
	// the other fields are empty.
	Channel any
}

// WatchOf returns what a source watches, or nil if that is unknown.
func WatchOf[S any](source S) *Watch {
	if s, ok := any(source).(interface{ Watched() *Watch }); ok {
		return s.Watched()
	}
	return nil
}
