// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package compiler tunes the Go compiler's flags and garbage collector, so that Kubernetes builds faster.
package compiler

import (
	"slices"
	"strings"
)

// WithFewerCollections returns env, the environment for a go command or a test, with GOGC=400 added
// unless the user has set GOGC. The compiler then needs about a fifth less CPU time and a third
// more memory. GOGC does not invalidate the build cache.
//
// Tests pass the setting on to their servers and tools, which also run faster. Do not use it for a
// user's program, or for a benchmark.
func WithFewerCollections(env []string) []string {
	alreadySet := slices.ContainsFunc(env, func(variable string) bool {
		return strings.HasPrefix(variable, "GOGC=") && variable != "GOGC="
	})
	if alreadySet {
		return env
	}
	return append(slices.Clip(env), "GOGC=400")
}
