// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

type (
	// The cluster finds the real cache inside a wrapper by reflection.
	wrapper struct{ cache.Cache }

	// An opaqueWrapper embeds the cache under an unexported name, which hides it from the cluster.
	opaqueWrapper   struct{ unexportedCache }
	unexportedCache = cache.Cache
)

// Reads include the client's own writes even if Options.NewCache wraps the cache. If a wrapper
// makes that impossible, the cluster logs a warning, unless the user has turned the feature off.
func TestWrappedCache(t *testing.T) {
	tests := map[string]struct {
		wrap           func(cache.Cache) cache.Cache
		readYourWrites *bool
		wantOwnWrite   bool
		wantWarnings   int
	}{
		"wrapper": {
			wrap:         func(c cache.Cache) cache.Cache { return wrapper{c} },
			wantOwnWrite: true,
		},
		"pointer to a wrapper, turned on": {
			wrap:           func(c cache.Cache) cache.Cache { return &wrapper{c} },
			readYourWrites: new(true),
			wantOwnWrite:   true,
		},
		"nested wrappers": {
			wrap:         func(c cache.Cache) cache.Cache { return struct{ *wrapper }{&wrapper{wrapper{c}}} },
			wantOwnWrite: true,
		},
		"opaque wrapper": {
			wrap:         func(c cache.Cache) cache.Cache { return opaqueWrapper{c} },
			wantWarnings: 1,
		},
		"opaque wrapper, turned off": {
			wrap:           func(c cache.Cache) cache.Cache { return opaqueWrapper{c} },
			readYourWrites: new(false),
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				server := servertest.New()
				c := startCluster(t, server, func(o *cluster.Options) {
					o.Logger = loggerWritingTo(&log)
					o.Client.Cache = &client.CacheOptions{EnableReadYourWritesConsistency: tc.readYourWrites}
					o.NewCache = func(config *rest.Config, opts cache.Options) (cache.Cache, error) {
						inner, err := cache.New(config, opts)
						return tc.wrap(inner), err
					}
				})

				got := readsOwnWrite(t, server, c.GetClient())

				expect.Equal(t, "a read includes the own write", got, tc.wantOwnWrite)
				expect.Equal(t, "warnings", strings.Count(log.String(), "own writes"), tc.wantWarnings)
			})
		})
	}
}

// startCluster returns a cluster that runs until the test ends.
func startCluster(t *testing.T, server *servertest.Server, option cluster.Option) cluster.Cluster {
	c, err := cluster.New(server.Config(), withServer(server), option)
	noError(t, err)

	startErr := make(chan error)
	go func() { startErr <- c.Start(t.Context()) }()
	t.Cleanup(func() { noError(t, <-startErr) })
	synctest.Wait()
	return c
}

// readsOwnWrite creates a Pod, and reports whether c lists it before its watch event has arrived.
func readsOwnWrite(t *testing.T, server *servertest.Server, c client.Client) bool {
	var pods corev1.PodList
	noError(t, c.List(t.Context(), &pods)) // starts the informer
	server.Hold("pods")                    // pauses watch events

	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}}
	noError(t, c.Create(t.Context(), pod))

	noError(t, c.List(t.Context(), &pods))
	return len(pods.Items) == 1
}

// A router has a cache for pods and one for all other kinds. It does what the log advises for such a
// wrapper: it passes each write to the cache that holds the object.
type router struct {
	unexportedCache
	pods cache.Cache
}

func (r router) Start(ctx context.Context) error {
	podsErr := make(chan error)
	go func() { podsErr <- r.pods.Start(ctx) }()
	return errors.Join(r.unexportedCache.Start(ctx), <-podsErr)
}

func (r router) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if _, isPods := list.(*corev1.PodList); isPods {
		return r.pods.List(ctx, list, opts...)
	}
	return r.unexportedCache.List(ctx, list, opts...)
}

func (r router) ObserveWrite(write client.Write) func(client.Outcome) {
	holder := r.unexportedCache
	if write.GroupVersionKind.Kind == "Pod" {
		holder = r.pods
	}
	return holder.(client.WriteObserver).ObserveWrite(write)
}

// Embedding one of several caches would silence the log, but hide the writes to the others. So the
// log has separate advice for such a wrapper, and following it shows the client its own writes.
func TestAdviceForAWrapperOfSeveralCaches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		server := servertest.New()
		startCluster(t, server, func(o *cluster.Options) {
			o.Logger = loggerWritingTo(&log)
			o.NewCache = func(config *rest.Config, opts cache.Options) (cache.Cache, error) {
				inner, err := cache.New(config, opts)
				return opaqueWrapper{inner}, err
			}
		})
		expect.Contains(t, "log", log.String(), "if it wraps several, implement client.WriteObserver and pass each write")

		advised := startCluster(t, server, func(o *cluster.Options) {
			o.NewCache = func(config *rest.Config, opts cache.Options) (cache.Cache, error) {
				others, othersErr := cache.New(config, opts)
				pods, podsErr := cache.New(config, opts)
				return router{others, pods}, errors.Join(othersErr, podsErr)
			}
		})
		expect.Equal(t, "a read includes the own write", readsOwnWrite(t, server, advised.GetClient()), true)
	})
}
