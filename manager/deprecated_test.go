// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/record"
)

func TestEventsGoToTheEventBroadcaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, j := newTestServer(0), &eventLog{}
		o := w.electionOptions()
		o.EventBroadcaster = record.NewBroadcaster()
		defer o.EventBroadcaster.Shutdown()
		o.EventBroadcaster.StartEventWatcher(func(e *corev1.Event) { j.add(e.Message) })
		stop := start(t, w.newManager(t, o))
		time.Sleep(time.Second)
		contains(t, j.String(), "became leader")
		must(t, stop())
	})
}
