// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// recorder keeps the failure of a test.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatal(args ...any)                 { r.failure = fmt.Sprint(args...) }
func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

// TestChecksCanFail guards all integration tests: with a check that never fails, they would assert nothing.
func TestChecksCanFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := errors.New("broken")
		soon := time.Now().Add(time.Second)
		for i, c := range []struct {
			check func(testing.TB)
			want  string
		}{
			{func(t testing.TB) { Must(t, nil, nil) }, ""},
			{func(t testing.TB) { Must(t, nil, broken) }, "broken"},
			{func(t testing.TB) { Within(t, time.Minute, "ready", func() bool { return time.Now().After(soon) }) }, ""},
			{func(t testing.TB) { Within(t, time.Second, "ready", func() bool { return false }) }, "timed out after 1s: ready"},
			{func(t testing.TB) { Eventually(t, "ready", func() error { return nil }) }, ""},
			{func(t testing.TB) { Eventually(t, "ready", func() error { return broken }) }, "timed out after 1m0s: ready: broken"},
		} {
			r := &recorder{TB: t}
			if c.check(r); r.failure != c.want {
				t.Errorf("case %d: got the failure %q, want %q", i, r.failure, c.want)
			}
		}
	})
}
