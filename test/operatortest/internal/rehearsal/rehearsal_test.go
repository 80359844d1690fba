// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// A mistake in the manifests that would break the operator in a real cluster also fails the
// rehearsal, with an explanation. Each case makes one mistake in the example's manifests.
func TestMistakesInManifests(t *testing.T) {
	rendered := renderExample(t)
	tests := map[string]struct{ right, wrong, wantErr string }{
		"configuration renamed": {
			right: "name: operator-validation", wrong: "name: other",
			wantErr: "ValidatingWebhookConfiguration other has no caBundle",
		},
		"unknown flag": {
			right: "--leader-elect", wrong: "--lead",
			wantErr: "the operator exited unexpectedly (exit status 2)",
		},
		"Service renamed": {
			right: "\n  name: operator-webhook-service", wrong: "\n  name: other",
			wantErr: "calls the Service operator-system/operator-webhook-service, which is missing",
		},
		"no operator": {
			right: "kind: Deployment\n", wrong: "kind: ReplicaSet\n",
			wantErr: "the manifests have no Deployment or DaemonSet",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			broken := replaceOnce(t, rendered, tc.right, tc.wrong)

			err := firstFailure(t, broken)

			wantErrorWith(t, err, tc.wantErr)
		})
	}
}

// firstFailure runs the example with one Website until something fails.
func firstFailure(t *testing.T, text string) (err error) {
	p, err := project.Parse(exampleDir, []byte("---\n# an empty document\n---\n"+text))
	if err != nil {
		return err
	}
	rehearsal, err := start(t.Context(), Options{Dir: exampleDir, Log: t.Output()}, p)
	if err != nil {
		return err
	}
	defer func() { expect.ErrorIs(t, "Stop repeats the failure", rehearsal.Stop(), err) }()

	if err := rehearsal.admin.Create(t.Context(), website("a")); err != nil {
		return err
	}
	return rehearsal.Wait(t.Context(), func(context.Context) error { return errors.New("nothing has failed") })
}

// The operator counts as started only when its metrics show workers for every controller.
func TestWaitsForEveryController(t *testing.T) {
	// This fake operator is always ready. Its second controller has workers from the third scrape on.
	const scrapesUntilStarted = 3
	var scrapes atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		workers := 0
		if req.URL.Path == "/metrics" && scrapes.Add(1) >= scrapesUntilStarted {
			workers = 10
		}
		const metric = "controller_runtime_max_concurrent_reconciles{controller=%q} %d\n"
		_, _ = fmt.Fprintf(w, metric, "a", 1)
		_, _ = fmt.Fprintf(w, metric, "b", workers)
	}))
	defer server.Close()
	_, port, err := net.SplitHostPort(server.Listener.Addr().String())
	harness.Must(t, err)
	rehearsal := notStarted(t, Options{})
	rehearsal.ports.probes, rehearsal.ports.metrics = port, port

	harness.Must(t, rehearsal.waitForOperator(t.Context()))

	expect.Equal(t, "scrapes", scrapes.Load(), scrapesUntilStarted)
}
