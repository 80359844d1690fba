// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build !unix

package program

import (
	"os"
	"syscall"
)

// forwarded are the signals that this program handles or forwards to COMMAND.
var forwarded = []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}

// fromTerminal reports whether COMMAND has already received a signal: the console sends Ctrl-C to all of its processes.
func fromTerminal(sig os.Signal) bool { return sig == os.Interrupt }

// isInOurGroup reports false, because only Unix has process groups.
func isInOurGroup(*os.Process) bool { return false }
