// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package expect provides assertions that the tests of several packages share. A failed assertion
// reports what was checked and both values, and lets the test continue. Only tests import this
// package.
package expect
