// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build !unix

package process

import "os/exec"

// ownGroup does nothing on systems without Unix process groups.
func ownGroup(*exec.Cmd) {}
