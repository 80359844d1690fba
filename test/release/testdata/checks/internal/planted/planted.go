// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package planted selects a mistake when the operator starts, so that one build serves all cases.
// Without the variable PLANTED, each reconciler and webhook of the project is correct.
package planted

import "os"

// Is reports whether the test has planted this mistake.
func Is(mistake string) bool { return os.Getenv("PLANTED") == mistake }
