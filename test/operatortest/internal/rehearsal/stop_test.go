// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package rehearsal

import (
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
)

// A cluster does not mind an operator that SIGTERM simply ends, so a migrated one gets only a
// warning. Any other status is still a failure. A shell stands in for the operator.
func TestExitAfterSIGTERM(t *testing.T) {
	migrated := missing.Layout{IsMigrated: true, Main: "main.go"}
	for name, tc := range map[string]struct {
		layout               missing.Layout
		handler              string // as in the shell's trap, where "-" means none
		wantWarning, wantErr bool
	}{
		"status 0":     {layout: migrated, handler: "exit 0"},
		"no handler":   {layout: migrated, handler: "-", wantWarning: true},
		"status 143":   {layout: migrated, handler: "exit 143", wantWarning: true},
		"status 1":     {layout: migrated, handler: "exit 1", wantErr: true},
		"not migrated": {handler: "-", wantErr: true},
	} {
		t.Run(name, func(t *testing.T) {
			warnings := ""
			rehearsal := notStarted(t, Options{OnWarning: func(line string) { warnings += line }})
			rehearsal.project.Layout = tc.layout
			rehearsal.ports.metrics = "0" // nothing can listen there
			rehearsal.output.Store(rehearsal.log.NewProcess())
			rehearsal.operator = startShell(t, tc.handler)

			err := rehearsal.StopOperator()

			expect.Equal(t, "failure", err != nil, tc.wantErr)
			expect.Equal(t, "warning", strings.Contains(warnings, "ctrl.SetupSignalHandler()"), tc.wantWarning)
		})
	}
}

// startShell returns a shell that has set its handler for SIGTERM.
func startShell(t *testing.T, handler string) *process.Process {
	var ready atomic.Bool
	cmd := exec.Command("sh", "-c", `trap "$0" TERM; echo ready; while true; do sleep 0.1; done`, handler)
	cmd.Stdout = process.Lines(func([]byte) { ready.Store(true) })

	started, err := process.Start("the shell", cmd, func(err error) { t.Error(err) })
	harness.Must(t, err)
	harness.Within(t, harness.Timeout, "the shell's handler", ready.Load)
	return started
}
