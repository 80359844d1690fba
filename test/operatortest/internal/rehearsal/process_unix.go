// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package rehearsal

import (
	"os/exec"
	"syscall"
)

// ownGroup keeps Ctrl-C from a program, so that the operator can be stopped before its server.
func ownGroup(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
