// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package private reads and writes files that only their owner can access: mode 0600 in folders with mode 0700. No function follows
// a symbolic link in the last element of a path. Files are replaced atomically.
package private
