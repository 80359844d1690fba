// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The last call of SetReadyReason with the work's context counts. TestReadyReason in
// test/integration/keep covers work that fails or waits.
func TestWhichReadyReasonCounts(t *testing.T) {
	tests := map[string]struct {
		work func(*testing.T, context.Context)
		want string
	}{
		"the last call": {want: "Ready=True/Second", work: func(_ *testing.T, ctx context.Context) {
			keep.SetReadyReason(ctx, "First", "")
			keep.SetReadyReason(ctx, "Second", "")
		}},
		"a derived context": {want: "Ready=True/Serving", work: func(_ *testing.T, ctx context.Context) {
			keep.SetReadyReason(context.WithoutCancel(ctx), "Serving", "")
		}},
		"another context": {want: "Ready=True/Reconciled", work: func(*testing.T, context.Context) {
			keep.SetReadyReason(context.Background(), "Serving", "")
		}},
		"a call for another object": {want: "Ready=True/Reconciled", work: func(t *testing.T, ctx context.Context) {
			c, other := keeptest.NewSite()
			keeptest.Must(t, keeptest.RunInStatus(ctx, c, other, func(ctx context.Context) error {
				keep.SetReadyReason(ctx, "Serving", "")
				return nil
			}))
		}},
		"an invalid reason": {want: "Ready=True/InvalidReason", work: func(_ *testing.T, ctx context.Context) {
			keep.SetReadyReason(ctx, "two words", "")
		}},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c, site := keeptest.NewSite()

			keeptest.Must(t, keeptest.RunInStatus(t.Context(), c, site, func(ctx context.Context) error {
				tc.work(t, ctx)
				return nil
			}))

			expect.Equal(t, "conditions", storedConditions(t, c, site), []string{tc.want})
		})
	}
}
