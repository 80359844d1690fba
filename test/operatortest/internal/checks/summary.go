// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"fmt"
	"strings"

	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// RejectedPrefix begins each note about a variant that the API server has rejected.
const RejectedPrefix = "Rejected"

// A summary tells the user at the end of CheckSpecs which variants (modified copies of the test's
// spec) were tried, and why the others were skipped.
type summary struct {
	trials      []*trial
	beyondLimit []variants.Variant
	untouched   []string // the fields for which there is no variant
}

// tried returns the number of variants that the operator reconciled.
func (s summary) tried() int {
	count := 0
	for _, t := range s.trials {
		if t.wasReconciled() {
			count++
		}
	}
	return count
}

// reportRejections counts the rejected variants in report, and adds a note with the reason for
// each.
func (s summary) reportRejections(report *subject.Report) {
	for _, t := range s.trials {
		if t.wasRejected() {
			report.Rejected++
			report.Notef("%s %s: %v (this is not a failure: CheckSpecs skips the variant)",
				RejectedPrefix, t.variant.Name, t.creation.rejection)
		}
	}
}

// String returns the summary for the test's log.
func (s summary) String() string {
	var notReconciled, beyondLimit []string
	for _, t := range s.trials {
		if !t.wasReconciled() && !t.wasRejected() {
			notReconciled = append(notReconciled, t.variant.Name)
		}
	}
	for _, v := range s.beyondLimit {
		beyondLimit = append(beyondLimit, v.Name)
	}

	text := fmt.Sprintf("CheckSpecs tried %d of %d variants.", s.tried(), len(s.trials)+len(s.beyondLimit))
	text += section("Defaulted or not reconciled", notReconciled)
	text += section(fmt.Sprintf("Beyond the limit of %d", len(s.trials)), beyondLimit)
	text += section("Left unchanged, because of an exception, a loopback address, their pattern or their type", s.untouched)
	return text
}

// section returns a sentence that lists items, or "" if there are none.
func section(heading string, items []string) string {
	if len(items) == 0 {
		return ""
	}
	return fmt.Sprintf(" %s: %s.", heading, strings.Join(items, "; "))
}
