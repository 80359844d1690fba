// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package testcontract has the texts that the library writes and package operatortest looks for.
// Both sides use these constants, so that nobody can reword only one of them.
//
// An operator may be built with an earlier release than its test, so keep the values as they are.
package testcontract
