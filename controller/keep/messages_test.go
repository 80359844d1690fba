// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
)

func TestOldStreaksAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l messageLimiter
		l.admit(&corev1.Pod{})
		time.Sleep(forgetAfter)
		l.forget(&corev1.Node{})
		if len(l.streaks) != 0 {
			t.Errorf("the limiter still has %v", l.streaks)
		}
	})
}

func TestEachObjectHasItsOwnStreak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l messageLimiter
		objects := []client.Object{&corev1.Node{}, &corev1.Pod{}, &corev1.Pod{}, &corev1.Pod{}}
		objects[2].SetName("other")
		objects[3].SetUID("other")
		for round, want := range []time.Duration{0, 0, 0, time.Second} {
			for i, obj := range objects {
				got := l.admit(obj)
				if got != want {
					t.Errorf("write %d of object %d waits for %s, want %s", round, i, got, want)
				}
			}
		}
		time.Sleep(forgetAfter + time.Second)
		l.admit(objects[0])
		if len(l.streaks) != 1 {
			t.Errorf("the limiter has %v, want only the last streak", l.streaks)
		}
	})
}
