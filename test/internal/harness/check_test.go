// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// recorder records a fatal failure, instead of ending the test.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatal(args ...any)                 { r.failure = fmt.Sprint(args...) }
func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

// All integration tests rely on these helpers. If one could not fail, they would assert nothing.
func TestChecksCanFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		brokenErr := errors.New("broken")

		test := &recorder{TB: t}
		Must(test, nil, nil)
		expect.Equal(t, "Must without an error", test.failure, "")
		Must(test, nil, brokenErr)
		expect.Equal(t, "Must with an error", test.failure, "broken")

		test = &recorder{TB: t}
		soon := time.Now().Add(time.Second)
		Within(test, time.Minute, "ready", func() bool { return time.Now().After(soon) })
		expect.Equal(t, "Within that succeeds in time", test.failure, "")
		Within(test, time.Second, "ready", func() bool { return false })
		expect.Equal(t, "Within that never succeeds", test.failure, "timed out after 1s: ready")

		test = &recorder{TB: t}
		Eventually(test, "ready", func() error { return nil })
		expect.Equal(t, "Eventually that succeeds", test.failure, "")
		Eventually(test, "ready", func() error { return brokenErr })
		expect.Equal(t, "Eventually that never succeeds", test.failure, "timed out after 1m0s: ready: broken")
	})
}
