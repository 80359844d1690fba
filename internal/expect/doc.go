// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package expect provides assertions shared by the tests of several packages. A failed assertion
// reports what was checked along with both values, but does not stop the test. Only tests import
// this package.
package expect
