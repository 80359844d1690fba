// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package embedded finds optional interfaces behind wrappers. A type assertion isn't enough,
// because a struct that embeds an interface exposes only that interface's methods and hides the
// rest of the embedded value's methods.
package embedded
