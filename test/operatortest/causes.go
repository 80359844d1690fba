// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/checks"
	"github.com/wherry-dev/wherry/test/operatortest/internal/rehearsal"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// isTimeout reports whether err comes from a wait that timed out.
func isTimeout(err error) bool {
	return errors.As(err, new(*rehearsal.TimeoutError))
}

// causesOfTimeout describes the likely reasons why a wait timed out.
func (o *Operator) causesOfTimeout(waitBegan time.Time) string {
	causes := o.running.LikelyCauses()
	if fields := o.target.Writes.Rewritten(waitBegan); len(fields) > 0 {
		causes = fmt.Sprintf("The operator keeps rewriting\n%s\n%s\n%s", written.Describe(fields), checks.UnstableAdvice, causes)
	}
	return strings.TrimSpace(causes)
}

// explainTimeout appends the likely causes to a wait's error, along with advice on waiting longer.
func explainTimeout(err error, causes string) error {
	if causes != "" {
		err = fmt.Errorf("%w\n%s", err, causes)
	}
	if deadline.Near() {
		return err // only a longer go test -timeout can help, as report.fatal explains
	}

	const advice = "To wait longer, raise WaitTimeout in operatortest.Options."
	return fmt.Errorf("%w\n%s", err, advice)
}

// showCauses logs the likely causes of a failed test, unless a timeout error already included them.
func (r *report) showCauses(running *rehearsal.Rehearsal) {
	r.t.Helper()
	r.mu.Lock()
	shown := isTimeout(r.fatalErr)
	r.mu.Unlock()
	if shown || !r.t.Failed() {
		return
	}

	if causes := running.LikelyCauses(); causes != "" {
		r.t.Logf("%s", causes)
	}
}
