// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package process runs other programs: tools that end by themselves, and servers that must be
// stopped.
package process
