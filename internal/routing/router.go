// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package routing

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
)

// AllReplicas is the holder of the leader's lease while an operator runs with shards.
const AllReplicas = "shards.wherry.dev"

// Shard is implemented by the manager of a shard.
type Shard interface {
	NewRouter(controller string, needsElection bool) Router
}

// Router decides which requests of one controller belong to a shard. It is safe for concurrent use.
type Router interface {
	// Add is called for each watch before it starts. It logs an error if the watch cannot work with shards.
	Add(*Watch)
	// Owns reports whether the shard reconciles a key. sources are the names of those that have queued it, if known.
	Owns(ctx context.Context, key types.NamespacedName, sources []string) (bool, error)
	// Context is called when a watch starts, and returns the context for its event handler.
	Context(context.Context, *Watch) context.Context
}

// Watch describes a source that delivers the events of a kind or of a channel.
type Watch struct {
	Source     string // its name
	Cache      interface{ WaitForCacheSync(context.Context) bool }
	Object     runtime.Object
	Reconciled bool // its requests name the objects of its events
	Channel    any  // only compared; if set, the other fields are empty
}

// WatchOf returns what a source watches, or nil if that is unknown.
func WatchOf[S any](source S) *Watch {
	if s, ok := any(source).(interface{ Watched() *Watch }); ok {
		return s.Watched()
	}
	return nil
}
