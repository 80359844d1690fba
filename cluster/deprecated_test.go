// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/record"

	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// With the deprecated option EventBroadcaster, events can be recorded on the broadcaster directly
// or through the cluster. Both must reach the broadcaster's watchers and the API server.
func TestEventBroadcasterGetsCoreEventsAndSendsItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var watchedSources []string
		broadcaster := record.NewBroadcaster()
		defer broadcaster.Shutdown()
		broadcaster.StartEventWatcher(func(e *corev1.Event) {
			watchedSources = append(watchedSources, e.Source.Component)
		})

		server, completedRequests := newSlowServer(time.Second)
		c, err := cluster.New(server.Config(), withServer(server), func(o *cluster.Options) {
			o.EventBroadcaster = broadcaster
		})
		noError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		startErr := make(chan error)
		go func() { startErr <- c.Start(ctx) }()
		time.Sleep(time.Minute)

		// The direct event comes first, to show that Start alone connects the broadcaster.
		pod := &corev1.ObjectReference{Kind: "Pod", Namespace: "a", Name: "p"}
		direct := broadcaster.NewRecorder(nil, corev1.EventSource{Component: "direct"})
		direct.Event(pod, corev1.EventTypeNormal, "Reason", "message")
		time.Sleep(time.Minute)

		// The cluster stops while the second event is in flight.
		c.GetEventRecorderFor("cluster").Event(pod, corev1.EventTypeNormal, "Reason", "message")
		synctest.Wait()
		cancel()
		noError(t, <-startErr)
		time.Sleep(time.Minute)

		expect.Equal(t, "sources of the watched events", watchedSources, []string{"direct", "cluster"})
		expect.Equal(t, "events that reached the server", completedRequests.Load(), 2)
	})
}
