// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/record"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The deprecated option EventBroadcaster still receives the manager's Events, such as the one that
// leader election records.
func TestEventsGoToTheEventBroadcaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		messages := &eventLog{}
		broadcaster := record.NewBroadcaster()
		defer broadcaster.Shutdown()
		broadcaster.StartEventWatcher(func(event *corev1.Event) { messages.add(event.Message) })

		server := newTestServer(0)
		options := server.electionOptions()
		options.EventBroadcaster = broadcaster

		stop := start(t, server.newManager(t, options))
		time.Sleep(time.Second) // enough to win the election

		expect.Contains(t, "broadcast Events", messages.String(), "became leader")
		must(t, stop())
	})
}
