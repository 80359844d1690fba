// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package decoded caches the decoded form of packed objects while they are in use. [Reads] does so
// for objects that are read repeatedly, and [Events] for the index functions and handlers that
// process one event.
//
// Both are only optimizations: an object that they do not hold is decoded again, with the same
// result. Their Sweep methods must be called regularly to release objects that are no longer in
// use. The methods of both are safe for concurrent use.
package decoded
