// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package compiler tunes the Go compiler's flags and garbage collector to build Kubernetes faster.
package compiler

import (
	"slices"
	"strings"
)

// WithFewerCollections adds GOGC=400 to env, the environment for a go command or a test, unless the
// user has set GOGC. This cuts the compiler's CPU time by about a fifth at the cost of a third more
// memory, and does not invalidate the build cache.
//
// The servers and tools that tests start inherit the setting, and run faster too. Do not use it for
// a user's program or a benchmark.
func WithFewerCollections(env []string) []string {
	alreadySet := slices.ContainsFunc(env, func(variable string) bool {
		return strings.HasPrefix(variable, "GOGC=") && variable != "GOGC="
	})
	if alreadySet {
		return env
	}
	return append(slices.Clip(env), "GOGC=400")
}
