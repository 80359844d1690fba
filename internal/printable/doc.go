// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package printable makes texts that others control safe for a terminal.
package printable
