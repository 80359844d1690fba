// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// skipRecorder records the reason for a skip, and lets the test go on.
type skipRecorder struct {
	testing.TB
	reason string
}

func (s *skipRecorder) Skipf(format string, args ...any) { s.reason = fmt.Sprintf(format, args...) }

// A test is skipped only on a server that lacks what it needs, and never on the embedded one.
func TestNeedsSkipWithAReason(t *testing.T) {
	const noCollector = "needs the garbage collector of the embedded server"
	for _, tc := range []struct{ stockMinor, wantForCollector, wantForVersion string }{
		{stockMinor: ""},
		{stockMinor: "29", wantForCollector: noCollector, wantForVersion: "needs Kubernetes 1.30 for policies"},
		{stockMinor: "30", wantForCollector: noCollector},
	} {
		t.Setenv("WHERRY_STOCK_MINOR", tc.stockMinor)
		collector, version := &skipRecorder{TB: t}, &skipRecorder{TB: t}

		Need(collector, Collector)
		NeedKubernetes(version, 30, "policies")

		expect.Equal(t, "Need with the minor version "+tc.stockMinor, collector.reason, tc.wantForCollector)
		expect.Equal(t, "NeedKubernetes with the minor version "+tc.stockMinor, version.reason, tc.wantForVersion)
	}
}
