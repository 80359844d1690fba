// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package decoded keeps packed objects decoded while they are in use: [Reads] for reads that recur, and [Events] for the indexes and
// handlers of one event.
//
// Both only save work. An object that they do not have is decoded again, with the same result. Sweep must be called regularly, and
// releases whatever was not used since the last call. All methods are safe for concurrent use.
package decoded
