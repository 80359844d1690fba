// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package limits finds JSON that would cost far more than its size suggests.
// The three bytes of an empty list item become a struct of several hundred, and
// some decoders read a value again for each level above it.
package limits
