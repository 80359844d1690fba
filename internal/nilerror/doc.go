// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package nilerror handles user code that returns a nil *MyError as a non-nil error.
package nilerror
