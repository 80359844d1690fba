// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A test chooses the limit of its waits. A rebuild of the operator does not use it up.
func TestLimitOfAWait(t *testing.T) {
	tests := map[string]struct {
		limit, rebuild, want time.Duration
		wantErr              string
	}{
		"default":        {want: 2 * time.Minute, wantErr: "after 2m0s: not ready"},
		"shorter":        {limit: 30 * time.Second, want: 30 * time.Second, wantErr: "after 30s: not ready"},
		"longer":         {limit: 3 * time.Minute, want: 3 * time.Minute, wantErr: "after 3m0s: not ready"},
		"with a rebuild": {limit: 30 * time.Second, rebuild: time.Minute, want: 90 * time.Second, wantErr: "after 30s: not ready"},
	}
	for name, tc := range tests {
		synctest.Test(t, func(t *testing.T) {
			rehearsal := notStarted(t, Options{})
			rehearsal.restarts.mu.Lock()
			time.AfterFunc(tc.rebuild, rehearsal.restarts.mu.Unlock)
			began := time.Now()

			err := rehearsal.WaitInTest(t.Context(), tc.limit, func() error { return errors.New("not ready") })

			expect.Equal(t, name+": error", fmt.Sprint(err), tc.wantErr)
			expect.Equal(t, name+": simulated time", time.Since(began).Round(time.Second), tc.want)
		})
	}
}

// A pause of the process, as at a breakpoint, costs a wait only a second.
func TestPauseDoesNotUseUpAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		breakpoint := sync.OnceValue(func() bool {
			time.Sleep(5 * time.Minute)
			return false
		})
		began := time.Now()

		ctx, stop := withPausableTimeout(t.Context(), 30*time.Second, breakpoint)
		defer stop()
		<-ctx.Done()

		expect.Equal(t, "simulated time", time.Since(began).Round(time.Second), 5*time.Minute+29*time.Second)
	})
}
