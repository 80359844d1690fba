// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A migrated operator's first manager that has no controller is not the operator, although it is
// ready. But a generated project that has no controller yet causes no delay.
func TestWaitsForTheRealManager(t *testing.T) {
	const scrapesUntilReplaced = 3
	for name, tc := range map[string]struct {
		isMigrated  bool
		wantScrapes int32
	}{
		"migrated":  {isMigrated: true, wantScrapes: scrapesUntilReplaced},
		"generated": {wantScrapes: 1},
	} {
		t.Run(name, func(t *testing.T) {
			var scrapes atomic.Int32
			operator := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
				if req.URL.Path == "/metrics" && scrapes.Add(1) >= scrapesUntilReplaced {
					_, _ = fmt.Fprintln(w, `controller_runtime_max_concurrent_reconciles{controller="a"} 1`)
				}
			}))
			defer operator.Close()
			_, port, err := net.SplitHostPort(operator.Listener.Addr().String())
			harness.Must(t, err)
			rehearsal := notStarted(t, Options{})
			rehearsal.project.Layout.IsMigrated = tc.isMigrated
			rehearsal.ports.probes = port
			rehearsal.ports.metrics = port

			harness.Must(t, rehearsal.waitForOperator(t.Context()))

			expect.Equal(t, "scrapes", scrapes.Load(), tc.wantScrapes)
		})
	}
}

// A migrated operator may issue its certificate with package webhook/certs, as the example does.
func TestExampleRunsAsAMigratedOperator(t *testing.T) {
	t.Parallel()
	p := mustParse(t, renderExample(t))
	p.Layout.IsMigrated = true
	p.HasOwnCA = true

	rehearsal, err := start(t.Context(), Options{Dir: exampleDir, Log: t.Output()}, p)
	harness.Must(t, err)
	defer func() { harness.Must(t, rehearsal.Stop()) }()

	wantWebhookToDefaultNewWebsite(t, rehearsal, "migrated")
}
