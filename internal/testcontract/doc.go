// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package testcontract defines the strings that the library emits and package operatortest looks
// for. Sharing these constants prevents one side from being reworded without the other.
//
// Do not change the values, because an operator may be built with an older release than its test.
package testcontract
