// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package missing turns what an operator lacked while it ran into one list of lines to paste.
package missing
