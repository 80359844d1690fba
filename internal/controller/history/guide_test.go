// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// The guide states the limits that decide when a loop is reported, and explains the state of an
// object that is only in the queue.
func TestGuideAgreesWithTheRecorder(t *testing.T) {
	const name = "../../../docs/debugging.md"
	guide, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{
		fmt.Sprintf("at least %d times in %.0f seconds", loopRuns, period.Seconds()),
		fmt.Sprintf("only after %d runs", patience),
		"`waits for a worker`",
	} {
		if !strings.Contains(string(guide), want) {
			t.Errorf("%s lacks %q", name, want)
		}
	}
}
