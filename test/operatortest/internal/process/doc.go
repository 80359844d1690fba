// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package process runs other programs, both tools that exit on their own and servers that must be
// stopped.
package process
