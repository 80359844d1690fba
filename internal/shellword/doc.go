// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package shellword quotes the arguments of commands that users paste into a shell.
package shellword
