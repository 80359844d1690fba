// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// If an uncached kind cannot be watched, the error advises a change only if one would help.
func TestOutageIsNotBlamedOnTheCache(t *testing.T) {
	tests := map[string]struct {
		err        error
		wantAdvice bool
	}{
		"forbidden":   {err: servertest.Failure(http.StatusForbidden, metav1.StatusReasonForbidden, "no"), wantAdvice: true},
		"unavailable": {err: servertest.Failure(http.StatusServiceUnavailable, metav1.StatusReasonServiceUnavailable, "down")},
		"unreachable": {err: syscall.ECONNREFUSED},
	}
	for name, test := range tests {
		withFixture(t, uncachedSecrets(), func(f *fixture) {
			f.server.Refuse("secrets", test.err)
			f.startTracking(f.getSecret)
			time.Sleep(10 * time.Minute)
			f.wantReconciled(name, "a")

			message := fmt.Sprint(f.lastReadErr)
			expect.Contains(f, name, message, "TrackReads cannot watch Secret")
			expect.Equal(f, name+": advice in "+message, strings.Contains(message, "API reader"), test.wantAdvice)
		})
	}
}
