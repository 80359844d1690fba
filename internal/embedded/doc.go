// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package embedded finds optional interfaces behind wrappers. A struct that embeds an interface hides all other methods of
// the value in it.
package embedded
