// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"fmt"
	"path/filepath"
	"testing"
)

// "make deploy" and "make undeploy" must not harm others who use the operator's namespace. The
// scenarios and their checks are in testdata/shipping/neighbours.sh. Each runs on a new cluster,
// and fails by exiting with an error.
func TestNeighbours(t *testing.T) {
	if testing.Short() {
		t.Skip("deploying a project a dozen times takes a minute or more, and needs kubectl")
	}
	t.Parallel()

	term := newTerminal(t)
	term.runAndKeepState(t, `go -C wherry/cmd/wherry install
"$GOBIN/wherry" new backup --module github.com/you/backup --group storage.acme.io --kind Backup --webhooks=true
cd backup
`)
	server := lastLine(term.mustRun(t, "go run github.com/wherry-dev/wherry/test/envtest/build"))
	script := filepath.Join(repoRoot(t), "test/release/testdata/shipping/neighbours.sh")

	for _, scenario := range []string{
		"new", "shared", "unlabelled", "joined", "earlier", "terminating", "restricted",
		"absent", "several", "unavailable", "invalid", "exported", "annotated", "named",
		"terminal", "variable", "remote", "prefixed", "offline", "printed",
	} {
		t.Run(scenario, func(t *testing.T) {
			inNewCluster := fmt.Sprintf("'%s' --storage=memory --cluster exec -- ", server)
			runScenario := fmt.Sprintf("sh '%s' '%s' %s", script, t.TempDir(), scenario)
			term.mustRun(t, inNewCluster+runScenario)
		})
	}
}
