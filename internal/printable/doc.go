// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package printable makes untrusted text safe to print on a terminal.
package printable
