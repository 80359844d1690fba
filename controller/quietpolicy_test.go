// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"errors"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The log of a quiet policy announces a retry only if there will be one.
func TestQuietPolicyLogsWhetherItRetries(t *testing.T) {
	cases := map[string]struct {
		never      bool
		retryLimit time.Duration
		wantLog    string
	}{
		"with retries":                      {wantLog: "will be retried"},
		"Never":                             {never: true, wantLog: "will not be retried"},
		"Never, but keep.Status has a poll": {never: true, retryLimit: time.Minute, wantLog: "will be retried"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var logs logLines
			policy := RetryPolicy{Name: "quota", Quiet: true, Never: tc.never}

			policy.outcome().log(logs.logger(1), attempt{err: errors.New("full"), retryLimit: tc.retryLimit})

			expectLoggedOnce(t, &logs, tc.wantLog)
			expect.Equal(t, "lines with the reason", len(logs.with("full")), 1)
		})
	}
}
