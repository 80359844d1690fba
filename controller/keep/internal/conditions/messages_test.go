// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conditions

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A streak is a series of status writes for one object that change only messages. The limiter's
// Admit method counts such a write, or returns how long it has to wait.

// The limiter is not told about deleted objects, so a call for any object drops expired streaks.
func TestOldStreaksAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limiter MessageLimiter
		limiter.Admit(&corev1.Pod{})
		time.Sleep(forgetAfter)

		limiter.Forget(&corev1.Node{})

		expect.Equal(t, "streaks", len(limiter.streaks), 0)
	})
}

// Objects that differ in type, name or UID each get three writes without a delay.
func TestEachObjectHasItsOwnStreak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limiter MessageLimiter
		objects := map[string]client.Object{
			"a Pod":        &corev1.Pod{},
			"another type": &corev1.Node{},
			"another name": &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "other"}},
			"another UID":  &corev1.Pod{ObjectMeta: metav1.ObjectMeta{UID: "other"}},
		}

		for i, wantDelay := range []time.Duration{0, 0, 0, time.Second} {
			for name, obj := range objects {
				delay := limiter.Admit(obj)
				expect.Equal(t, fmt.Sprintf("%s: delay of write %d", name, i+1), delay, wantDelay)
			}
		}

		// After the last delay and the expiry time, a write keeps only its own streak.
		time.Sleep(time.Second + forgetAfter)
		limiter.Admit(&corev1.Node{})
		expect.Equal(t, "streaks after the expiry", len(limiter.streaks), 1)
	})
}
