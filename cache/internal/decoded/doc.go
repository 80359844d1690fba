// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package decoded avoids decoding the same packed object over and over. A packed object is stored
// in encoded form to save memory, so each use would otherwise have to decode it. [Reads] keeps the
// decoded form of objects that are read repeatedly, and [Events] keeps it while index functions and
// handlers process one event.
//
// Both are only optimizations: an object that they do not hold is decoded again, with the same
// result. Their Sweep methods must be called regularly to release objects that are no longer in
// use. The methods of both are safe for concurrent use.
package decoded
