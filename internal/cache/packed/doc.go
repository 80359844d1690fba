// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package packed stores the cache's objects encoded and compressed, which takes a fraction of the
// memory of the Go struct. An [Object] is decoded when it is read, but its name, labels and owners
// can be read without decoding all of it.
//
// Start with policy.go, which decides which objects are packed. formats.go describes their bytes.
// When an object is kept in decoded form as well is decided in cache/internal/decoded/reads.go.
package packed
