// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package zap

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The sampler keeps an outage from flooding the log, but does not drop errors in silence.
func TestDroppedErrorsAreReportedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		steps := []struct {
			name                    string
			pause                   time.Duration
			errors, infos           int
			wantErrors, wantReports int
		}{
			{name: "only infos are dropped", errors: 100, infos: 500, wantErrors: 100},
			{name: "first burst", pause: 2 * time.Second, errors: 500, wantErrors: 104, wantReports: 1},
			{name: "same minute", pause: 30 * time.Second, errors: 500, wantErrors: 104},
			{name: "next minute", pause: 31 * time.Second, errors: 500, wantErrors: 104, wantReports: 1},
		}
		var out bytes.Buffer
		log := New(WriteTo(&out))
		for _, step := range steps {
			out.Reset()
			time.Sleep(step.pause)

			for i := range step.errors {
				log.WithValues("name", i).Error(fmt.Errorf("failure %d", i), "Reconciler error")
			}
			for range step.infos {
				log.Info("Reconciled")
			}

			expect.Equal(t, step.name+": errors", strings.Count(out.String(), "Reconciler error"), step.wantErrors)
			expect.Equal(t, step.name+": reports", strings.Count(out.String(), "some are dropped"), step.wantReports)
		}
	})
}
