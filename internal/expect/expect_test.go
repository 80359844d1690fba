// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package expect

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

// failureRecorder is a testing.TB that records failure messages instead of failing the test.
type failureRecorder struct {
	testing.TB
	output string
}

func (r *failureRecorder) Errorf(format string, args ...any) {
	r.output += fmt.Sprintf(format, args...)
}

// Each case is a check that must fail, with a message that has its label and both values.
func TestFailureNamesTheCheckAndBothValues(t *testing.T) {
	type counts struct{ runs int }
	tests := map[string]struct {
		check         func(testing.TB)
		wantInMessage []string
	}{
		"Equal compares unexported fields": {
			check:         func(t testing.TB) { Equal(t, "the counts", counts{runs: 1}, counts{runs: 2}) },
			wantInMessage: []string{"the counts", "runs: 1", "runs: 2"},
		},
		"Equal tells an empty slice from nil": {
			check:         func(t testing.TB) { Equal(t, "the keys", []string{}, nil) },
			wantInMessage: []string{"the keys", "{}", "nil"},
		},
		"Contains reports a missing substring": {
			check:         func(t testing.TB) { Contains(t, "the log", "started", "stopped") },
			wantInMessage: []string{"the log", "started", "stopped"},
		},
		"ErrorIs reports an unexpected error": {
			check:         func(t testing.TB) { ErrorIs(t, "Read", io.EOF, nil) },
			wantInMessage: []string{"Read", "EOF", "nil"},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			recorder := &failureRecorder{TB: t}

			tc.check(recorder)

			for _, want := range tc.wantInMessage {
				if !strings.Contains(recorder.output, want) {
					t.Errorf("the message is %q, want %q in it", recorder.output, want)
				}
			}
		})
	}
}
