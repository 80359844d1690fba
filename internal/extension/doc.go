// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package extension declares optional interfaces for the features that Wherry's types add to
// controller-runtime's API.
//
// Adding a method to a released interface such as cache.Cache would break its other
// implementations. Wherry's types therefore offer their extra methods through the interfaces
// declared here, and callers check for them at run time. Each implementation also asserts its
// interface at compile time, so that the compiler checks both sides of the call.
package extension
