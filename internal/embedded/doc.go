// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package embedded finds optional interfaces behind wrappers. A type assertion cannot do that: a
// struct that embeds an interface gets only the methods of that interface, and hides all other
// methods of the embedded value.
package embedded
