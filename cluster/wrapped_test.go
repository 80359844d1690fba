// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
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
