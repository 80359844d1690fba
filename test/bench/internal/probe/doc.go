// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package probe lets a program measure itself and report to the benchmark.
package probe
