// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deadline

import (
	"flag"
	"testing"
	"testing/synctest"
	"time"
)

type endsAt struct {
	testing.TB
	end time.Time
}

func (e endsAt) Deadline() (time.Time, bool) { return e.end, true }

func setTimeout(t *testing.T, timeout time.Duration) {
	if err := flag.Set("test.timeout", timeout.String()); err != nil {
		t.Fatal(err)
	}
}

func TestLimits(t *testing.T) {
	defer setTimeout(t, timeoutFlag())
	const s, usual = time.Second, 2 * time.Minute
	for _, c := range []struct {
		name                           string
		timeout, elapsed, limit, grace time.Duration
		learned, near                  bool
	}{
		{name: "no timeout", limit: usual, grace: usual},
		{name: "enough time", timeout: 600 * s, limit: usual, grace: usual},
		{name: "editor", timeout: 60 * s, elapsed: 10 * s, limit: 45 * s, grace: 47 * s},
		{name: "editor, learned", learned: true, timeout: 60 * s, elapsed: 10 * s, limit: 45 * s, grace: 47 * s},
		{name: "short timeout", timeout: 6 * s, limit: 5 * s, grace: 5400 * time.Millisecond},
		{name: "last seconds", learned: true, timeout: 60 * s, elapsed: 58 * s, grace: s, near: true},
		{name: "last seconds by the estimate", timeout: 600 * s, elapsed: 598 * s, limit: 30 * s, grace: 30 * s, near: true},
		{name: "after the tests", learned: true, timeout: 60 * s, elapsed: 61 * s, limit: usual, grace: usual},
	} {
		synctest.Test(t, func(t *testing.T) {
			// TestMain starts a server before the flags are parsed.
			Learn(nil)
			setTimeout(t, 0)
			time.Sleep(time.Hour)
			Limit(usual)

			setTimeout(t, c.timeout)
			if c.learned {
				Learn(endsAt{t, time.Now().Add(c.timeout)})
			}
			time.Sleep(c.elapsed)
			if Limit(usual) != c.limit || Grace(usual) != c.grace || Near() != c.near {
				t.Errorf("%s: got the limit %v, the grace %v and near=%v, want %v, %v and %v",
					c.name, Limit(usual), Grace(usual), Near(), c.limit, c.grace, c.near)
			}
		})
	}
}
