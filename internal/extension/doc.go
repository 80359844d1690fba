// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package extension declares optional interfaces for the features that Wherry's types add to
// controller-runtime's API.
//
// Because a released interface cannot gain methods, other packages detect these features at run
// time. Each implementation also asserts its interface at compile time, so that the compiler checks
// both sides of the call.
package extension
