// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package rehearsal

import (
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manifest/workload"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// During a rollout, the API server may still call a pod that has received SIGTERM. The example's
// manifests set --shutdown-delay, so that its webhooks keep answering for a while.
func TestWebhooksAnswerAfterTheStopSignal(t *testing.T) {
	t.Setenv("CONFIG", "config/cert-manager") // This also covers the stand-in for cert-manager.
	rendered, err := project.Read(t.Context(), exampleDir, project.Options{})
	harness.Must(t, err)
	// A rehearsal normally runs without the delay, so pass the manifests' value explicitly.
	_, container := workload.Find(rendered.Objects, workload.Manager)
	delayFlag := "--shutdown-delay=" + workload.Flag(container, "shutdown-delay")
	options := Options{Dir: exampleDir, Args: []string{delayFlag}, Log: t.Output()}
	rehearsal, err := start(t.Context(), options, rendered)
	harness.Must(t, err)
	wantWebhookToDefaultNewWebsite(t, rehearsal, "before")

	stopped := make(chan error)
	go func() { stopped <- rehearsal.operator.Stop(timeout) }()
	time.Sleep(time.Second) // Without the delay, the webhook server would have stopped by now.

	wantWebhookToDefaultNewWebsite(t, rehearsal, "after")
	expect.ErrorIs(t, "exit of the operator", <-stopped, nil)
	expect.ErrorIs(t, "Stop", rehearsal.Stop(), nil)
}
