// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build !windows

package datadir

import (
	"errors"
	"syscall"
)

// NoSpace reports whether err says that the disk is full, or the user's quota is used up.
func NoSpace(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }
