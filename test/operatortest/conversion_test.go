// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/roundtrip"
)

// The advice to fix a conversion follows only an error of that conversion.
func TestAdviceForAFailedConversion(t *testing.T) {
	const advice = "Fix the conversion."
	for name, tc := range map[string]struct {
		err        error
		wantAdvice bool
	}{
		"rejected":   {err: fmt.Errorf("convert to v2: %w", roundtrip.Rejection("no unit")), wantAdvice: true},
		"no webhook": {err: errors.New("the CRD has no conversion webhook")},
	} {
		err := adviseIfRejected(tc.err, advice)

		expect.ErrorIs(t, name, err, tc.err)
		expect.Equal(t, name+": has the advice", strings.Contains(err.Error(), advice), tc.wantAdvice)
	}
}
