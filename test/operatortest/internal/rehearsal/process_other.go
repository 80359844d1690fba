// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build !unix

package rehearsal

import "os/exec"

func ownGroup(*exec.Cmd) {}
