// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// addSkip records a skipped test. With -v it prints the test's output; otherwise it tallies the
// reason.
func (r *report) addSkip(id testID) {
	r.skipped = append(r.skipped, id.fullName())
	if id.job.isVerbose() {
		r.printOutput(id)
		return
	}
	r.skipReasons[skipReason(r.output[id])]++
}

// logMessage captures the first line of a t.Log or t.Skip message.
var logMessage = regexp.MustCompile(`^\s+\S+\.go:\d+: (.*)`)

// skipReason returns the last message in a skipped test's output, because go test doesn't
// distinguish the t.Skip message from others.
func skipReason(output []string) string {
	var reason string
	for _, line := range output {
		if match := logMessage.FindStringSubmatch(line); match != nil {
			reason = strings.TrimSpace(match[1])
		}
	}
	if reason == "" {
		return "no reason given"
	}
	return reason
}

// printSkips prints a line for each reason, with the number of tests that were skipped for it.
func (r *report) printSkips() {
	if len(r.skipReasons) == 0 {
		return
	}

	r.printf("\nSkipped tests and cases (TEST_FLAGS=-v names them):\n")
	for _, reason := range slices.Sorted(maps.Keys(r.skipReasons)) {
		r.printf("%5d  %s\n", r.skipReasons[reason], reason)
	}
}
