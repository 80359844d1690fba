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

// isTimeout reports whether err is from a wait that has used up its time.
func isTimeout(err error) bool {
	return errors.As(err, new(*rehearsal.TimeoutError))
}

// causesOfTimeout describes what may have kept a wait from ending.
func (o *Operator) causesOfTimeout(waitBegan time.Time) string {
	causes := o.running.LikelyCauses()
	if fields := o.target.Writes.Rewritten(waitBegan); len(fields) > 0 {
		causes = fmt.Sprintf("The operator keeps rewriting\n%s\n%s\n%s", written.Describe(fields), checks.UnstableAdvice, causes)
	}
	return strings.TrimSpace(causes)
}

// explainTimeout adds the likely causes to the error of a wait, and how to wait longer.
func explainTimeout(err error, causes string) error {
	if causes != "" {
		err = fmt.Errorf("%w\n%s", err, causes)
	}
	if deadline.Near() {
		return err // only go test's -timeout can help, which report.fatal says
	}

	const advice = "To wait longer, raise WaitTimeout in operatortest.Options."
	return fmt.Errorf("%w\n%s", err, advice)
}

// showCauses logs the likely causes if the test has failed, unless a timeout has shown them.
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
