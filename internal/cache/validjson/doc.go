// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package validjson lets the cache tell package packed that some JSON has already been validated.
// It is internal so that JSON from other callers is always validated.
package validjson
