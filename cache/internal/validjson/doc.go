// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package validjson lets the cache tell package packed that a text need not be validated again.
// The package is internal, so that the JSON of other callers is always validated.
package validjson
