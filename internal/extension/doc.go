// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package extension declares optional interfaces for the features that Wherry's types have beyond
// controller-runtime's API.
//
// A released interface cannot gain methods, so other packages detect these features at run time.
// Each implementation also asserts its interface at compile time, so that the compiler checks both
// the caller and the implementation.
package extension
