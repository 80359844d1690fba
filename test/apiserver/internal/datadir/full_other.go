// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build !windows

package datadir

import (
	"errors"
	"syscall"
)

// NoSpace reports whether err indicates a full disk or an exhausted disk quota.
func NoSpace(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }
