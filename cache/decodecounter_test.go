// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"testing"
)

// The cache logs advice if reads decode manyDecoded objects within one period. Each call of tooMany
// ends a period. It returns true only once, so that the advice is not repeated.
func TestDecodesAreCountedForEachPeriod(t *testing.T) {
	consecutivePeriods := []struct {
		name    string
		decoded uint64
		want    bool
	}{
		{name: "just below the limit", decoded: manyDecoded - 1, want: false},
		{name: "the previous period does not count", decoded: manyDecoded - 1, want: false},
		{name: "at the limit", decoded: manyDecoded, want: true},
		{name: "at the limit, but already reported", decoded: manyDecoded, want: false},
	}

	var counter decodeCounter
	for _, period := range consecutivePeriods {
		counter.total.Add(period.decoded)

		if got := counter.tooMany(); got != period.want {
			t.Errorf("%s: tooMany() = %t, want %t", period.name, got, period.want)
		}
	}
}
