// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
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
