// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build linux

package program_test

import (
	"bufio"
	"syscall"
	"testing"
)

// One interrupt of the process group reaches the command exactly once, however long the command
// takes to stop. A second one would end an operator with status 1.
func TestExecDoesNotRepeatAnInterrupt(t *testing.T) {
	// The script exits with its number of interrupts, five seconds after the first one.
	const script = `n=0; trap 'n=$((n+1))' INT; sleep 1; echo up; while [ $n = 0 ]; do sleep 0.05; done; sleep 5; exit $n`

	for _, tc := range []struct{ name, wrapper string }{
		{name: "command in the group", wrapper: "env"},
		{name: "command that has left the group", wrapper: "setsid"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Setenv("TMPDIR", t.TempDir())
			cmd := command(t, "--storage", "memory", "exec", "--", tc.wrapper, "sh", "-c", script)
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
			out, err := cmd.StdoutPipe()
			must(t, err, cmd.Start())
			_, err = bufio.NewReader(out).ReadString('\n')
			must(t, err)

			must(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGINT))
			_ = cmd.Wait() // the status is checked below

			if got := cmd.ProcessState.ExitCode(); got != 1 {
				t.Errorf("the command got %d interrupts, want 1", got)
			}
		})
	}
}
